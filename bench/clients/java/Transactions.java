import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * A transactional producer that commits every 100 ms, and a read_committed consumer: first at full speed, then at a steady rate.
 * Latency runs from the call of commitTransaction to the transaction's first record of each partition at the consumer.
 *
 * <p>Arguments: BOOTSTRAP TOPIC PARTITIONS WARMUP_SECONDS SECONDS STEADY_RECORDS_PER_SECOND. Prints one line of JSON.
 */
public final class Transactions {
    private static final int RECORD_BYTES = 100;
    private static final long TRANSACTION_NANOS = 100_000_000L;

    private record Commit(long atNanos, Samples samples) {}

    private final String bootstrap;
    private final String topic;
    private final int partitions;
    private final KafkaProducer<byte[], byte[]> producer;
    private final Map<Integer, Commit> commits = new ConcurrentHashMap<>();
    private final AtomicLong consumed = new AtomicLong();
    private volatile boolean isOver;
    private long sent;

    private Transactions(String[] args) {
        bootstrap = args[0];
        topic = args[1];
        partitions = Integer.parseInt(args[2]);
        Map<String, Object> config =
                Map.of("bootstrap.servers", bootstrap, "transactional.id", "bench", "enable.metrics.push", false);
        producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    }

    public static void main(String[] args) throws Exception {
        var run = new Transactions(args);
        double seconds = Double.parseDouble(args[4]);
        long steadyPerTransaction = Long.parseLong(args[5]) / 10;
        var fullSpeed = new Samples();
        var steady = new Samples();
        var consumer = CompletableFuture.runAsync(run::consume);
        run.producer.initTransactions();
        run.produce(Double.parseDouble(args[3]), Long.MAX_VALUE, new Samples());
        run.drain(consumer);
        double rate = run.produce(seconds, Long.MAX_VALUE, fullSpeed);
        run.drain(consumer);
        run.produce(seconds, steadyPerTransaction, steady);
        run.drain(consumer);
        run.isOver = true;
        consumer.get(30, TimeUnit.SECONDS);
        run.producer.close();
        System.out.printf(
                Locale.ROOT,
                "{\"recordsPerSecond\":%.0f,\"p99Ms\":%.2f,\"steadyP50Ms\":%.2f,\"steadyP99Ms\":%.2f,\"records\":%d}%n",
                rate, fullSpeed.percentileMs(0.99), steady.percentileMs(0.5), steady.percentileMs(0.99), run.sent);
    }

    /** Returns the committed records per second. */
    private double produce(double seconds, long recordsPerTransaction, Samples samples) throws InterruptedException {
        long started = System.nanoTime();
        long sentBefore = sent;
        while (System.nanoTime() - started < seconds * 1e9) {
            int transaction = commits.size();
            byte[] value = ByteBuffer.allocate(RECORD_BYTES).putInt(transaction).array();
            long due = System.nanoTime() + TRANSACTION_NANOS;
            producer.beginTransaction();
            for (long i = 0; i < recordsPerTransaction && System.nanoTime() < due; i++) {
                producer.send(new ProducerRecord<>(topic, (int) (sent++ % partitions), null, value));
            }
            TimeUnit.NANOSECONDS.sleep(due - System.nanoTime());
            producer.flush();
            commits.put(transaction, new Commit(System.nanoTime(), samples));
            producer.commitTransaction();
        }
        return (sent - sentBefore) * 1e9 / (System.nanoTime() - started);
    }

    private void drain(CompletableFuture<Void> consumer) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (consumed.get() < sent && System.nanoTime() < deadline) {
            if (consumer.isDone()) consumer.get();
            Thread.sleep(10);
        }
        if (consumed.get() != sent) throw new IllegalStateException(sent + " records were committed, " + consumed + " consumed");
    }

    private void consume() {
        Map<String, Object> config = Map.of(
                "bootstrap.servers", bootstrap,
                "isolation.level", "read_committed",
                "auto.offset.reset", "earliest",
                "enable.metrics.push", false);
        int[] lastSeen = new int[partitions];
        Arrays.fill(lastSeen, -1);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(IntStream.range(0, partitions).mapToObj(i -> new TopicPartition(topic, i)).toList());
            while (!isOver) {
                var records = consumer.poll(Duration.ofMillis(100));
                for (var record : records) {
                    int transaction = ByteBuffer.wrap(record.value()).getInt();
                    if (transaction == lastSeen[record.partition()]) continue;
                    lastSeen[record.partition()] = transaction;
                    Commit commit = commits.get(transaction);
                    if (commit == null) throw new IllegalStateException("read a record of an open transaction");
                    commit.samples.add(System.nanoTime() - commit.atNanos);
                }
                consumed.addAndGet(records.count());
            }
        }
    }
}
