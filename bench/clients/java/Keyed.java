import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * One producer and one consumer on their defaults exchange keyed records at steady rates. Latency runs from the time when a record was
 * due to be sent to its delivery.
 *
 * <p>Arguments: BOOTSTRAP TOPIC. Each line of input is a round: RECORDS_PER_SECOND WARMUP_SECONDS SECONDS, where a rate of 0 has no limit.
 * A round prints "measuring" after its warm-up, and a line of JSON when every record has been delivered.
 */
public final class Keyed {
    private static final int RECORD_BYTES = 1000;

    private final String topic;
    private final KafkaProducer<byte[], byte[]> producer;
    private final byte[] payload = new byte[RECORD_BYTES];
    private volatile Samples latencies;
    private volatile long delivered;
    private long sent;

    private Keyed(String bootstrap, String topic) {
        this.topic = topic;
        new Random(1).nextBytes(payload);
        var config = new Properties();
        config.putAll(Map.of("bootstrap.servers", bootstrap, "enable.metrics.push", false));
        Leaders.await(config, topic);
        producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    }

    public static void main(String[] args) throws Exception {
        var run = new Keyed(args[0], args[1]);
        var consumer = new Thread(() -> run.consume(args[0]));
        consumer.setDaemon(true);
        consumer.start();
        run.send(0);
        run.drain();
        for (var input = new Scanner(System.in).useLocale(Locale.ROOT); input.hasNext(); ) {
            run.measure(input.nextInt(), input.nextDouble(), input.nextDouble());
        }
        run.producer.close();
    }

    private void measure(int perSecond, double warmupSeconds, double seconds) throws InterruptedException {
        sendSteadily(perSecond, warmupSeconds, false);
        // A backlog from the warm-up must count neither as latency nor as CPU time.
        drain();
        latencies = new Samples();
        long before = sent;
        System.out.println("measuring");
        long started = System.nanoTime();
        sendSteadily(perSecond, seconds, true);
        drain();
        System.out.printf(
                Locale.ROOT,
                "{\"p50Ms\":%.2f,\"p99Ms\":%.2f,\"records\":%d,\"seconds\":%.3f}%n",
                latencies.percentileMs(0.5), latencies.percentileMs(0.99), sent - before, (System.nanoTime() - started) / 1e9);
    }

    private void sendSteadily(int perSecond, double seconds, boolean isTimed) {
        long started = System.nanoTime();
        while (perSecond == 0 && System.nanoTime() - started < seconds * 1e9) send(isTimed ? System.nanoTime() : 0);
        for (long i = 0; i < seconds * perSecond; i++) {
            long due = started + i * 1_000_000_000L / perSecond;
            LockSupport.parkNanos(due - System.nanoTime());
            send(isTimed ? due : 0);
        }
    }

    /** A record whose `dueNanos` is 0 is not timed. */
    private void send(long dueNanos) {
        byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(sent++).array();
        byte[] value = ByteBuffer.wrap(payload.clone()).putLong(dueNanos).array();
        producer.send(new ProducerRecord<>(topic, key, value));
    }

    private void drain() throws InterruptedException {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(120);
        while (delivered < sent && System.nanoTime() < deadline) Thread.sleep(5);
        if (delivered != sent) throw new IllegalStateException(sent + " records were sent, " + delivered + " delivered");
    }

    private void consume(String bootstrap) {
        Map<String, Object> config = Map.of(
                "bootstrap.servers", bootstrap, "group.id", "service", "auto.offset.reset", "earliest", "enable.metrics.push", false);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                long now = System.nanoTime();
                for (var record : records) {
                    long due = ByteBuffer.wrap(record.value()).getLong();
                    if (due != 0) latencies.add(now - due);
                }
                delivered += records.count();
            }
        }
    }
}
