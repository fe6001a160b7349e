package suite;

import static java.util.concurrent.CompletableFuture.completedFuture;
import static suite.Call.PROCEED;

import java.util.*;
import java.util.function.Function;
import kafka.server.ControllerServer;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.raft.LeaderAndEpoch;

/** A controller that a test starts does not run. Any Chronik node answers for it. */
final class ControllerStandIn {
    /** The levels of Kafka's features that Chronik implements. */
    private static final Map<String, Integer> FEATURE_LEVELS = Map.of("transaction.version", 2, "group.version", 1);

    static Object answer(Call call) throws Exception {
        Cluster cluster = Cluster.current();
        switch (call.name()) {
            case "startup": start((ControllerServer) call.self(), cluster); return null;
            case "shutdown", "awaitShutdown": return null;
        }
        if (cluster.nodes().isEmpty()) return PROCEED;
        if (call.name().equals("metrics")) throw Outcome.inapplicable("internals", "the controller's metrics");
        Node node = cluster.anyNode();
        return switch (call.name()) {
            case "clusterId" -> cluster.metadata(node).clusterId();
            case "metadataCache" -> MetadataStandIn.of(call.returnType(), cluster, node);
            case "authorizer", "authorizerPlugin" -> AuthorizerStandIn.answer(call, node);
            default -> part(call.returnType(), cluster);
        };
    }

    private static void start(ControllerServer controller, Cluster cluster) {
        FEATURE_LEVELS.forEach((feature, level) -> {
            if (controller.bootstrapMetadata().featureLevel(feature) < level)
                throw Outcome.inapplicable("older-kafka", feature + " below " + level);
        });
        cluster.startController(controller.config());
        controller.socketServerFirstBoundPortFuture().complete(Node.newPort());
    }

    static Object part(Class<?> type, Cluster cluster) {
        return StandIn.of(type, (call, method) -> answerOfPart(call, cluster));
    }

    private static Object answerOfPart(Call call, Cluster cluster) throws Exception {
        return switch (call.name()) {
            case "isActive" -> true;
            case "boundPort" -> {
                Outcome.current().note("asks a controller");
                yield cluster.anyNode().ports.values().iterator().next();
            }
            case "client" -> part(call.returnType(), cluster);
            // Tests only wait until there is a leader.
            case "leaderAndEpoch" -> new LeaderAndEpoch(OptionalInt.of(cluster.metadata(cluster.anyNode()).controllerId()), 1);
            case "waitForReadyBrokers" -> completedFuture(null);
            case "findAllTopicIds" -> completedFuture(topicIds(cluster, id -> id));
            case "findTopicIds" -> completedFuture(topicIds(cluster, ResultOrError::of));
            default -> StandIn.INTERNAL;
        };
    }

    private static Map<String, Object> topicIds(Cluster cluster, Function<Uuid, Object> wrap) throws Exception {
        Map<String, Object> ids = new HashMap<>();
        for (var topic : cluster.metadata(cluster.anyNode()).topics()) ids.put(topic.name(), wrap.apply(topic.topicId()));
        return ids;
    }
}
