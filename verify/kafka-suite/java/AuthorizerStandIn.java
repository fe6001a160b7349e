package suite;

import static java.util.concurrent.CompletableFuture.completedFuture;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.server.authorizer.*;

/** A server's Authorizer object, through which tests set and read ACLs. They are the node's real ACLs. */
record AuthorizerStandIn(Node node) {
    private static final short VERSION = 3;

    /** Answers `authorizer` of Kafka 4.0, and `authorizerPlugin` of later releases. */
    static Object answer(Call call, Node node) throws Exception {
        if (!node.hasAuthorizer()) return call.optional(null);
        Object authorizer = StandIn.of(Authorizer.class, (ofAuthorizer, method) -> new AuthorizerStandIn(node).answer(ofAuthorizer));
        if (call.name().equals("authorizer")) return call.optional(authorizer);
        var wrap = Class.forName("org.apache.kafka.common.internals.Plugin")
            .getMethod("wrapInstance", Object.class, Metrics.class, String.class);
        return call.optional(wrap.invoke(null, authorizer, null, "authorizer.class.name"));
    }

    private Object answer(Call call) throws IOException {
        List<Object> results = new ArrayList<>();
        switch (call.name()) {
            case "acls":
                return describe((AclBindingFilter) call.args()[0]);
            case "aclCount":
                return describe(AclBindingFilter.ANY).size();
            case "createAcls":
                for (Object binding : (List<?>) call.args()[1]) results.add(completedFuture(create((AclBinding) binding)));
                return results;
            case "deleteAcls":
                for (Object filter : (List<?>) call.args()[1]) results.add(completedFuture(delete((AclBindingFilter) filter)));
                return results;
            default:
                return StandIn.INTERNAL;
        }
    }

    private List<AclBinding> describe(AclBindingFilter filter) throws IOException {
        var response = (DescribeAclsResponseData) Wire.ask(node, new DescribeAclsRequest.Builder(filter).build(VERSION).data(), VERSION);
        Errors.forCode(response.errorCode()).maybeThrow();
        return DescribeAclsResponse.aclBindings(response.resources());
    }

    private AclCreateResult create(AclBinding binding) throws IOException {
        var request = new CreateAclsRequestData().setCreations(List.of(CreateAclsRequest.aclCreation(binding)));
        var result = ((CreateAclsResponseData) Wire.ask(node, request, VERSION)).results().get(0);
        if (result.errorCode() == 0) return AclCreateResult.SUCCESS;
        return new AclCreateResult(Errors.forCode(result.errorCode()).exception(result.errorMessage()));
    }

    private AclDeleteResult delete(AclBindingFilter filter) throws IOException {
        var request = new DeleteAclsRequestData().setFilters(List.of(DeleteAclsRequest.deleteAclsFilter(filter)));
        var result = ((DeleteAclsResponseData) Wire.ask(node, request, VERSION)).filterResults().get(0);
        if (result.errorCode() != 0) return new AclDeleteResult(Errors.forCode(result.errorCode()).exception(result.errorMessage()));
        return new AclDeleteResult(result.matchingAcls().stream()
            .map(acl -> new AclDeleteResult.AclBindingDeleteResult(DeleteAclsResponse.aclBinding(acl)))
            .toList());
    }
}
