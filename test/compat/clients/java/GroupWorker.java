import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A group member that reports what it does. See test/compat/groups/workers.ts for the arguments and events. */
public final class GroupWorker {
    private static final Duration POLL = Duration.ofMillis(500);
    private static final long WORK_MS = 100;
    private static volatile boolean stopping;

    public static void main(String[] args) throws InterruptedException {
        new Thread(GroupWorker::stopWithInput).start();
        Map<String, Object> config = new HashMap<>(
            Map.of("bootstrap.servers", args[1], "group.id", args[3], "enable.metrics.push", false));
        if (args[0].equals("share")) share(config, args[2]);
        else consume(config, args[0], args[2]);
    }

    private static void stopWithInput() {
        try {
            System.in.readAllBytes();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        } finally {
            stopping = true;
        }
    }

    private static void report(String event, int partition, long offset) {
        System.out.println(System.currentTimeMillis() + " " + event + " " + partition + " " + offset);
    }

    private static void consume(Map<String, Object> config, String protocol, String topic) {
        config.putAll(Map.of("group.protocol", protocol, "auto.offset.reset", "earliest", "auto.commit.interval.ms", 500));
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic), new ConsumerRebalanceListener() {
                @Override
                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    for (var one : partitions) report("assigned", one.partition(), -1);
                }

                @Override
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                    for (var one : partitions) report("revoked", one.partition(), -1);
                }
            });
            while (!stopping) {
                for (var record : consumer.poll(POLL)) report("read", record.partition(), record.offset());
            }
        }
    }

    private static AcknowledgeType verdictOf(ConsumerRecord<String, String> record) {
        if (!record.value().equals("RETRY")) return AcknowledgeType.valueOf(record.value());
        return record.deliveryCount().orElseThrow() == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
    }

    private static void share(Map<String, Object> config, String topic) throws InterruptedException {
        config.put("share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!stopping) {
                var records = consumer.poll(POLL);
                if (records.isEmpty()) continue;
                for (var record : records) report("read", record.partition(), record.offset());
                Thread.sleep(WORK_MS);
                for (var record : records) {
                    var type = verdictOf(record);
                    if (type == AcknowledgeType.ACCEPT) report("accepting", record.partition(), record.offset());
                    consumer.acknowledge(record, type);
                }
                consumer.commitSync().forEach((partition, error) -> {
                    if (error.isPresent()) return;
                    for (var record : records.records(partition.topicPartition())) {
                        if (verdictOf(record) == AcknowledgeType.ACCEPT) report("accepted", record.partition(), record.offset());
                    }
                });
            }
        }
    }
}
