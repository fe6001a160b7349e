package suite;

import java.io.IOException;
import java.util.*;
import java.util.concurrent.atomic.AtomicInteger;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.auth.SecurityProtocol;

/** One Chronik node: its ports, which survive a restart, and its translation of a broker's config into options. */
final class Node {
    /** The user and the additional listener with which {@link Wire} reaches a secured node. */
    static final String SUITE = "suite";
    private static final AtomicInteger PORTS_TAKEN = new AtomicInteger();

    final int id;
    /** The test has started the broker. */
    volatile boolean isWanted;
    volatile boolean isRunning;
    /** The ports that clients connect to, by listener. */
    final Map<String, Integer> ports = new LinkedHashMap<>();
    private final int raftPort = newPort(), suitePort = newPort();
    private final List<Gateway> gateways = new ArrayList<>();
    private KafkaConfig kafkaConfig;
    private Map<String, String> settings;
    private final Map<String, SecurityProtocol> protocols = new LinkedHashMap<>();

    Node(int id) {
        this.id = id;
    }

    /** The lane has its own network, so every port is free. */
    static int newPort() {
        return 10_000 + PORTS_TAKEN.getAndIncrement() % 20_000;
    }

    void configure(KafkaConfig config) {
        kafkaConfig = config;
        settings = Settings.of(config);
        protocols.clear();
        List<String> controllers = Settings.list(settings.get("controller.listener.names"));
        for (String listener : Settings.list(settings.get("listeners"))) {
            String name = listener.substring(0, listener.indexOf(':')).toUpperCase();
            if (controllers.contains(name)) continue;
            protocols.put(name, protocolOf(name));
            int given = Integer.parseInt(listener.substring(listener.lastIndexOf(':') + 1));
            if (given != 0) ports.put(name, given);
            ports.computeIfAbsent(name, unused -> newPort());
        }
        ports.keySet().retainAll(protocols.keySet());
    }

    private SecurityProtocol protocolOf(String listener) {
        for (String pair : Settings.list(settings.get("listener.security.protocol.map")))
            if (pair.toUpperCase().startsWith(listener + ":")) return SecurityProtocol.forName(pair.substring(listener.length() + 1));
        return SecurityProtocol.forName(listener);
    }

    int port(ListenerName listener) {
        Integer port = ports.get(listener.value().toUpperCase());
        if (port == null) throw new AssertionError("the test needs the listener " + listener.value() + " of a controller");
        return port;
    }

    String rack() {
        return settings.get("broker.rack");
    }

    boolean hasAuthorizer() {
        return !settings.getOrDefault("authorizer.class.name", "").isEmpty();
    }

    boolean isSecured() {
        return hasAuthorizer()
            || protocols.values().stream().anyMatch(protocol -> protocol != SecurityProtocol.PLAINTEXT)
            || protocols.keySet().stream().anyMatch(listener -> Logins.builderOf(settings, listener) != null);
    }

    /** Where {@link Wire} connects. */
    int wirePort() {
        return isSecured() ? suitePort : ports.values().iterator().next();
    }

    /** Opens the node's gateways, and returns the `HostedNode` that host.ts starts. */
    Map<String, Object> prepare(Map<String, String> controllerConfig, List<Map<String, String>> initialUsers) throws Exception {
        controllerConfig.forEach(settings::putIfAbsent);
        Map<String, String> config = Settings.forChronik(settings);
        List<Map<String, Object>> listeners = new ArrayList<>();
        for (var entry : protocols.entrySet()) {
            Logins logins = new Logins(entry.getKey(), settings, config);
            int port = ports.get(entry.getKey());
            Map<String, Object> listener = listener(entry.getKey(), entry.getValue(), port);
            if (entry.getValue() == SecurityProtocol.PLAINTEXT && logins.builder != null) {
                Gateway gateway = new Gateway(entry.getKey(), port, logins.acceptGateway());
                gateways.add(gateway);
                listener.putAll(
                    Map.of("securityProtocol", SecurityProtocol.SASL_PLAINTEXT, "port", gateway.nodePort, "advertisedPort", port));
            } else if (entry.getValue() == SecurityProtocol.SSL) logins.mapCertificates();
            else if (entry.getValue() != SecurityProtocol.PLAINTEXT) listener.putAll(logins.acceptSasl(kafkaConfig));
            listener.putAll(advertisedAddress(entry.getKey()));
            listeners.add(listener);
        }
        if (isSecured()) listeners.add(suiteListener(config));
        return Map.of("nodeId", id, "raftPort", raftPort, "listeners", listeners, "config", config, "initialUsers", initialUsers);
    }

    /** Empty unless the test advertises another address than the listener's. */
    private Map<String, Object> advertisedAddress(String listener) {
        for (String advertised : Settings.list(settings.get("advertised.listeners"))) {
            String[] parts = advertised.split(":(//)?");
            if (parts[0].equalsIgnoreCase(listener) && !parts[2].equals("0"))
                return Map.of("advertisedHost", parts[1], "advertisedPort", Integer.parseInt(parts[2]));
        }
        return Map.of();
    }

    private Map<String, Object> suiteListener(Map<String, String> config) {
        config.put("listener.name." + SUITE + ".sasl.enabled.mechanisms", "PLAIN");
        if (hasAuthorizer()) config.merge("super.users", "User:" + SUITE, (given, ours) -> given + ";" + ours);
        else config.remove("super.users");
        Map<String, Object> listener = listener(SUITE.toUpperCase(), SecurityProtocol.SASL_PLAINTEXT, suitePort);
        listener.put("plainUsers", List.of(Map.of("user", SUITE, "password", SUITE)));
        return listener;
    }

    private static Map<String, Object> listener(String name, SecurityProtocol protocol, int port) {
        return new HashMap<>(
            Map.of("name", name, "securityProtocol", protocol, "host", "127.0.0.1", "port", port, "advertisedHost", "localhost"));
    }

    void closeGateways() {
        try {
            for (Gateway gateway : gateways) gateway.close();
            gateways.clear();
        } catch (IOException error) {
            throw new java.io.UncheckedIOException(error);
        }
    }
}
