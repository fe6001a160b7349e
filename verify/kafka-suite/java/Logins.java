package suite;

import java.util.*;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.JaasContext;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;

/** Configures one listener of a node so that the test's clients get the principals that they would get from Kafka. */
final class Logins {
    private static final String BUILDER = "principal.builder.class";
    private static final String SERVER_RULES = "RULE:^O=A server.*$/server/,RULE:^.*CN=super-user$/server/,";
    /** The tests' principal builders for certificates, as `ssl.principal.mapping.rules`. */
    private static final Map<String, String> MAPPING_RULES = Map.of(
        "kafka.api.SslEndToEndAuthorizationTest$TestPrincipalBuilder", SERVER_RULES + "DEFAULT",
        "kafka.api.SslAdminIntegrationTest$TestPrincipalBuilder", SERVER_RULES + "RULE:^.*CN=client$/client/,RULE:^.*$/ANONYMOUS/");

    /** The class that the test has chosen to name principals, or null. */
    final String builder;
    private final String listener, prefix;
    private final Map<String, String> config;

    /** `settings` are the broker's, and `config` is the node's, which the methods change. */
    Logins(String listener, Map<String, String> settings, Map<String, String> config) {
        this.listener = listener;
        this.config = config;
        prefix = prefixOf(listener);
        builder = builderOf(settings, listener);
    }

    private static String prefixOf(String listener) {
        return new ListenerName(listener).configPrefix();
    }

    static String builderOf(Map<String, String> settings, String listener) {
        String builder = settings.getOrDefault(prefixOf(listener) + BUILDER, settings.get(BUILDER));
        return builder == null || builder.endsWith(".DefaultKafkaPrincipalBuilder") ? null : builder;
    }

    /** Lets a {@link Gateway} log in for the clients of a PLAINTEXT listener, and returns the builder that names them. */
    KafkaPrincipalBuilder acceptGateway() throws Exception {
        config.put(prefix + "sasl.enabled.mechanisms", "OAUTHBEARER");
        config.put(prefix + "oauthbearer.connections.max.reauth.ms", "0");
        acceptTokens();
        config.put(prefix + "chronik.oauth.groups.claim", Tokens.GROUPS_CLAIM);
        return (KafkaPrincipalBuilder) Class.forName(builder).getConstructor().newInstance();
    }

    /** As in Kafka, a token may name any user. */
    private void acceptTokens() throws Exception {
        config.put(prefix + "sasl.oauthbearer.jwks.endpoint.url", Tokens.jwksUrl());
        config.put(prefix + "sasl.oauthbearer.expected.issuer", Node.SUITE);
        config.put(prefix + "sasl.oauthbearer.expected.audience", Node.SUITE);
        config.put(prefix + "chronik.oauth.shared.names", "*");
    }

    void mapCertificates() {
        if (builder == null) return;
        if (!MAPPING_RULES.containsKey(builder)) throw Outcome.inapplicable("plugin", BUILDER);
        config.put(prefix + "ssl.principal.mapping.rules", MAPPING_RULES.get(builder));
    }

    /** Gives the node the broker's keytab, and the krb5.conf of the test's KDC. */
    private void acceptKerberos(KafkaConfig kafkaConfig) {
        var jaas = JaasContext.loadServerContext(new ListenerName(listener), "GSSAPI", kafkaConfig.valuesWithPrefixOverride(prefix));
        var options = jaas.configurationEntries().stream()
            .filter(module -> module.getLoginModuleName().endsWith(".Krb5LoginModule")).findFirst().orElseThrow().getOptions();
        config.put(prefix + "chronik.sasl.kerberos.keytab", (String) options.get("keyTab"));
        config.put(prefix + "chronik.sasl.kerberos.principal", (String) options.get("principal"));
        config.put("chronik.sasl.kerberos.config.file", System.getProperty("java.security.krb5.conf"));
    }

    /** Returns further options of the listener: the users of PLAIN, which Kafka reads from JAAS. */
    Map<String, Object> acceptSasl(KafkaConfig kafkaConfig) throws Exception {
        if (builder != null) throw Outcome.inapplicable("plugin", BUILDER);
        // Kafka's default.
        if (!config.containsKey("sasl.enabled.mechanisms")) config.putIfAbsent(prefix + "sasl.enabled.mechanisms", "GSSAPI");
        List<String> mechanisms =
            Settings.list(config.getOrDefault(prefix + "sasl.enabled.mechanisms", config.get("sasl.enabled.mechanisms")));
        if (mechanisms.contains("OAUTHBEARER") && config.keySet().stream().noneMatch(name -> name.endsWith("jwks.endpoint.url")))
            acceptTokens();
        if (mechanisms.contains("GSSAPI")) acceptKerberos(kafkaConfig);
        if (!mechanisms.contains("PLAIN")) return Map.of();
        List<Map<String, Object>> users = new ArrayList<>();
        var jaas = JaasContext.loadServerContext(new ListenerName(listener), "PLAIN", kafkaConfig.valuesWithPrefixOverride(prefix));
        for (var module : jaas.configurationEntries())
            module.getOptions().forEach((option, password) -> {
                if (option.startsWith("user_")) users.add(Map.of("user", option.substring("user_".length()), "password", password));
            });
        return Map.of("plainUsers", users);
    }
}
