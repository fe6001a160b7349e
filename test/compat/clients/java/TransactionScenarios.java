import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.AbortTransactionSpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTransactionsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ProducerState;
import org.apache.kafka.clients.admin.TransactionDescription;
import org.apache.kafka.clients.admin.TransactionListing;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TimeoutException;

/** Transactions of version 2 (KIP-890). The name of a scenario's topic is also its transactional id and its group. */
final class TransactionScenarios {
    private TransactionScenarios() {}

    static void addTo(Map<String, Scenarios.Scenario> all) {
        all.put("transactions_commit_and_abort", TransactionScenarios::commitAndAbort);
        all.put("transactions_offsets", TransactionScenarios::offsets);
        all.put("transactions_fencing", TransactionScenarios::fencing);
        all.put("transactions_admin", TransactionScenarios::administration);
    }

    private static void commitAndAbort(String topic) throws Exception {
        try (var admin = adminWith(topic); var producer = producer(topic)) {
            begin(producer, topic, "first");
            producer.commitTransaction();
            begin(producer, topic, "aborted");
            producer.abortTransaction();
            producer.beginTransaction();
            producer.abortTransaction();
            begin(producer, topic, "last");
            Checks.equal(read(topic, "read_uncommitted", 3), List.of("first", "aborted", "last"), "uncommitted records");
            try (var consumer = Bulk.consumer(Map.of("isolation.level", "read_committed"))) {
                Checks.equal(consumer.endOffsets(Set.of(first(topic))).get(first(topic)), 4L, "the last stable offset");
            }
            producer.commitTransaction();
            Checks.equal(read(topic, "read_committed", 2), List.of("first", "last"), "committed records");
            int epoch = admin.describeTransactions(List.of(topic)).description(topic).get().producerEpoch();
            Checks.check(epoch >= 3, "version 2 bumps the epoch with every transaction, but it is " + epoch);
        }
    }

    private static void offsets(String topic) throws Exception {
        adminWith(topic).close();
        Set<TopicPartition> partitions = Set.of(first(topic));
        try (var producer = producer(topic); var consumer = Bulk.consumer(Map.of("group.id", topic, "isolation.level", "read_committed"))) {
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(Map.of(first(topic), new OffsetAndMetadata(1)), consumer.groupMetadata());
            producer.commitTransaction();
            Checks.equal(consumer.committed(partitions).get(first(topic)).offset(), 1L, "the offset after a commit");
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(Map.of(first(topic), new OffsetAndMetadata(2)), consumer.groupMetadata());
            Checks.fails(TimeoutException.class, () -> consumer.committed(partitions, Duration.ofMillis(500)), "fetching a pending offset");
            producer.abortTransaction();
            Checks.equal(consumer.committed(partitions).get(first(topic)).offset(), 1L, "the offset after an abort");
        }
    }

    private static void fencing(String topic) throws Exception {
        adminWith(topic).close();
        try (var zombie = producer(topic)) {
            begin(zombie, topic, "zombie");
            try (var successor = producer(topic)) {
                Checks.fails(ProducerFencedException.class, zombie::commitTransaction, "the commit of a fenced producer");
                begin(successor, topic, "successor");
                successor.commitTransaction();
            }
        }
        Checks.equal(read(topic, "read_committed", 1), List.of("successor"), "committed records");
    }

    private static void administration(String topic) throws Exception {
        try (var admin = adminWith(topic); var producer = producer(topic)) {
            begin(producer, topic, "aborted by an operator");
            TransactionDescription described = admin.describeTransactions(List.of(topic)).description(topic).get();
            Checks.equal(described.state(), TransactionState.ONGOING, "the state");
            Checks.equal(described.topicPartitions(), Set.of(first(topic)), "the partitions");
            var filter = new ListTransactionsOptions().filterOnTransactionalIdPattern(topic).filterStates(Set.of(TransactionState.ONGOING));
            List<String> listed = admin.listTransactions(filter).all().get().stream().map(TransactionListing::transactionalId).toList();
            Checks.equal(listed, List.of(topic), "the listed ids");
            ProducerState open = admin.describeProducers(List.of(first(topic))).partitionResult(first(topic)).get().activeProducers().get(0);
            Checks.equal(open.currentTransactionStartOffset().orElse(-1), 0L, "the transaction's first offset");
            admin.abortTransaction(new AbortTransactionSpec(first(topic), open.producerId(), (short) open.producerEpoch(), open.coordinatorEpoch().orElse(0))).all().get();
        }
        try (var admin = Admin.create(Map.of("bootstrap.servers", Host.bootstrap)); var producer = producer(topic)) {
            begin(producer, topic, "terminated");
            admin.forceTerminateTransaction(topic).result().get();
            Checks.fails(KafkaException.class, producer::commitTransaction, "the commit of a terminated transaction");
        }
        try (var producer = producer(topic)) {
            begin(producer, topic, "committed");
            producer.commitTransaction();
        }
        Checks.equal(read(topic, "read_committed", 1), List.of("committed"), "committed records");
    }

    /** Creates the topic. */
    private static Admin adminWith(String topic) throws Exception {
        Admin admin = Admin.create(Map.of("bootstrap.servers", Host.bootstrap));
        admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
        return admin;
    }

    private static TopicPartition first(String topic) {
        return new TopicPartition(topic, 0);
    }

    private static KafkaProducer<byte[], byte[]> producer(String transactionalId) {
        KafkaProducer<byte[], byte[]> producer = Bulk.producer(Map.of("transactional.id", transactionalId));
        producer.initTransactions();
        return producer;
    }

    private static void begin(KafkaProducer<byte[], byte[]> producer, String topic, String value) throws Exception {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(topic, value.getBytes(StandardCharsets.UTF_8))).get();
    }

    private static List<String> read(String topic, String isolation, int count) {
        List<String> values = new ArrayList<>();
        try (KafkaConsumer<byte[], byte[]> consumer = Bulk.consumer(Map.of("isolation.level", isolation, "fetch.max.wait.ms", "50"))) {
            consumer.assign(Set.of(first(topic)));
            long endMs = System.currentTimeMillis() + 20_000;
            while (values.size() < count && System.currentTimeMillis() < endMs) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(200))) {
                    values.add(new String(record.value(), StandardCharsets.UTF_8));
                }
            }
        }
        return values;
    }
}
