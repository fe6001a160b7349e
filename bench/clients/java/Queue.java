import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Share consumers on their defaults, and a producer that first keeps a backlog ahead of them and then sends at a steady rate. Latency
 * runs from the time when a record was due to be sent to its first delivery.
 *
 * <p>Arguments: BOOTSTRAP TOPIC CONSUMERS WARMUP_SECONDS SECONDS STEADY_RECORDS_PER_SECOND. Prints one line of JSON.
 */
public final class Queue {
    private static final int RECORD_BYTES = 100;
    private static final int BACKLOG_RECORDS = 50_000;
    private static final String GROUP = "workers";

    private final String bootstrap;
    private final String topic;
    private final KafkaProducer<byte[], byte[]> producer;
    private final BitSet delivered = new BitSet();
    private final Samples steady = new Samples();
    private volatile int deliveredCount;
    private volatile boolean isOver;
    private int sent;

    private Queue(String[] args) {
        bootstrap = args[0];
        topic = args[1];
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "enable.metrics.push", false);
        producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    }

    public static void main(String[] args) throws Exception {
        var run = new Queue(args);
        double seconds = Double.parseDouble(args[4]);
        run.startAtEarliest();
        var threads = Executors.newCachedThreadPool(task -> {
            var thread = new Thread(task);
            thread.setDaemon(true);
            return thread;
        });
        var consumers = CompletableFuture.allOf(Stream.generate(() -> CompletableFuture.runAsync(run::consume, threads))
                .limit(Integer.parseInt(args[2]))
                .toArray(CompletableFuture[]::new));
        run.send(0);
        run.drain();
        // Members learn their assignment with a heartbeat, and send one every 5 s.
        run.keepBacklog(5 + Double.parseDouble(args[3]));
        double rate = run.keepBacklog(seconds);
        run.drain();
        run.sendSteadily(seconds, Integer.parseInt(args[5]));
        run.drain();
        run.isOver = true;
        consumers.get(60, TimeUnit.SECONDS);
        run.producer.close();
        System.out.printf(
                Locale.ROOT,
                "{\"deliveredPerSecond\":%.0f,\"steadyP50Ms\":%.2f,\"steadyP99Ms\":%.2f,\"records\":%d}%n",
                rate, run.steady.percentileMs(0.5), run.steady.percentileMs(0.99), run.sent);
    }

    private void startAtEarliest() throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap, "enable.metrics.push", false))) {
            var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
            var group = new ConfigResource(ConfigResource.Type.GROUP, GROUP);
            admin.incrementalAlterConfigs(Map.of(group, List.of(earliest))).all().get();
        }
    }

    /** A record whose `dueNanos` is 0 is not timed. */
    private void send(long dueNanos) {
        byte[] value = ByteBuffer.allocate(RECORD_BYTES).putInt(sent++).putLong(dueNanos).array();
        producer.send(new ProducerRecord<>(topic, 0, null, value));
    }

    /** Returns the first deliveries per second. */
    private double keepBacklog(double seconds) throws InterruptedException {
        long started = System.nanoTime();
        int before = deliveredCount;
        while (System.nanoTime() - started < seconds * 1e9) {
            if (sent - deliveredCount < BACKLOG_RECORDS) send(0);
            else Thread.sleep(20);
        }
        return (deliveredCount - before) * 1e9 / (System.nanoTime() - started);
    }

    private void sendSteadily(double seconds, int perSecond) {
        long started = System.nanoTime();
        for (long i = 0; i < seconds * perSecond; i++) {
            long due = started + i * 1_000_000_000L / perSecond;
            LockSupport.parkNanos(due - System.nanoTime());
            send(due);
        }
    }

    private void drain() throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(90);
        while (deliveredCount < sent && System.nanoTime() < deadline) Thread.sleep(10);
        if (deliveredCount != sent) throw new IllegalStateException(sent + " records were sent, " + deliveredCount + " delivered");
    }

    private void consume() {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", GROUP, "enable.metrics.push", false);
        try (var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!isOver) {
                var records = consumer.poll(Duration.ofMillis(100));
                long now = System.nanoTime();
                synchronized (delivered) {
                    int firstDeliveries = 0;
                    for (var record : records) {
                        var value = ByteBuffer.wrap(record.value());
                        int index = value.getInt();
                        long due = value.getLong();
                        if (delivered.get(index)) continue;
                        delivered.set(index);
                        firstDeliveries++;
                        if (due != 0) steady.add(now - due);
                    }
                    deliveredCount += firstDeliveries;
                }
            }
        }
    }
}
