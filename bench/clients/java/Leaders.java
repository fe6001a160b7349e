import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Kafka names the leaders of a new topic before they have opened its partitions. If one rejects a producer's first batch and accepts the
 * second, the first stays out of sequence until it expires.
 */
final class Leaders {
    /** Returns when the leader of every partition responds. */
    static void await(Properties config, String topic) {
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.endOffsets(consumer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList());
        }
    }
}
