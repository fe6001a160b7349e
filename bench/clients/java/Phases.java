import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * A default producer that writes to random partitions at a steady rate. Latency runs from a record's scheduled time to its acknowledgement.
 * Each line on standard input ends a phase, whose latencies are printed as one line of JSON. A failed record ends the program.
 *
 * <p>Arguments: BOOTSTRAP TOPIC RECORDS_PER_SECOND. Prints "ready" first.
 */
public final class Phases {
    private static final int RECORD_BYTES = 1000;

    private static volatile Samples phase = new Samples();

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "enable.metrics.push", false);
        var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        var sender = new Thread(() -> produce(producer, args[1], Long.parseLong(args[2])));
        sender.setDaemon(true);
        sender.setUncaughtExceptionHandler((thread, error) -> fail(error));
        sender.start();
        producer.partitionsFor(args[1]);
        System.out.println("ready");
        var input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) {
            var ended = phase;
            phase = new Samples();
            producer.flush();
            System.out.printf(
                    Locale.ROOT,
                    "{\"p50Ms\":%.1f,\"p99Ms\":%.1f,\"p999Ms\":%.1f,\"maxMs\":%.1f}%n",
                    ended.percentileMs(0.5), ended.percentileMs(0.99), ended.percentileMs(0.999), ended.percentileMs(1));
        }
    }

    private static void produce(KafkaProducer<byte[], byte[]> producer, String topic, long rate) {
        int partitions = producer.partitionsFor(topic).size();
        var random = new Random(1);
        var value = new byte[RECORD_BYTES];
        random.nextBytes(value);
        long started = System.nanoTime();
        for (long sent = 0; ; sent++) {
            long due = started + sent * 1_000_000_000L / rate;
            while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
            var samples = phase;
            producer.send(new ProducerRecord<>(topic, random.nextInt(partitions), null, value), (metadata, error) -> {
                if (error != null) fail(error);
                samples.add(System.nanoTime() - due);
            });
        }
    }

    private static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
