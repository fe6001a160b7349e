package suite;

import java.lang.reflect.InvocationTargetException;
import java.util.function.Supplier;
import org.apache.kafka.common.message.MetadataResponseData;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.image.*;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.common.MetadataVersion;

/** A broker's metadata cache: Kafka's own class, filled for each call from the node's Metadata response. */
final class MetadataStandIn {
    private static final String NOT_IN_RESPONSE = ".*[cC]onfig|describe(Client|Scram).*|features";

    static Object of(Class<?> type, Cluster cluster, Node node) {
        return StandIn.of(type, (call, method) -> {
            if (call.name().equals("topicConfig")) return Wire.topicConfigs(node, (String) call.args()[0]);
            if (call.name().matches(NOT_IN_RESPONSE)) return StandIn.INTERNAL;
            // The class is in another package in each release.
            Object cache = type.getConstructors()[0].newInstance(node.id, (Supplier<KRaftVersion>) () -> KRaftVersion.KRAFT_VERSION_0);
            type.getMethod("setImage", MetadataImage.class).invoke(cache, imageOf(cluster.metadata(node), cluster));
            try {
                return method.invoke(cache, call.args());
            } catch (InvocationTargetException wrapped) {
                throw wrapped.getCause() instanceof Exception cause ? cause : wrapped;
            }
        });
    }

    private static MetadataImage imageOf(MetadataResponseData response, Cluster cluster) throws Exception {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        delta.replay(new FeatureLevelRecord()
            .setName("metadata.version")
            .setFeatureLevel(MetadataVersion.latestProduction().featureLevel()));
        for (Node node : cluster.nodes()) {
            boolean isFenced = response.brokers().find(node.id) == null;
            if (isFenced && !cluster.running().isEmpty() && !Wire.isRegistered(cluster.anyNode(), node.id)) continue;
            var broker = new RegisterBrokerRecord()
                .setBrokerId(node.id)
                .setFenced(isFenced)
                .setRack(node.rack());
            node.ports.forEach((name, port) ->
                broker.endPoints().add(new RegisterBrokerRecord.BrokerEndpoint().setName(name).setHost("localhost").setPort(port)));
            delta.replay(broker);
        }
        for (var topic : response.topics()) {
            delta.replay(new TopicRecord().setName(topic.name()).setTopicId(topic.topicId()));
            for (var partition : topic.partitions())
                delta.replay(new PartitionRecord()
                    .setTopicId(topic.topicId())
                    .setPartitionId(partition.partitionIndex())
                    .setReplicas(partition.replicaNodes())
                    .setIsr(partition.isrNodes())
                    .setLeader(partition.leaderId())
                    .setLeaderEpoch(partition.leaderEpoch()));
        }
        return delta.apply(MetadataProvenance.EMPTY);
    }
}
