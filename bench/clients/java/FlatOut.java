import java.io.FileReader;
import java.util.Locale;
import java.util.Properties;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * One producer sends records of random letters as fast as it can, as Kafka's ProducerPerformance does. That tool ends after a number of
 * records. This one ends after a time, so fast and slow systems get the same warm-up and are measured for equally long.
 *
 * <p>Arguments: TOPIC RECORD_BYTES WARMUP_SECONDS SECONDS SETTING..., where a setting is NAME=VALUE or @FILE. It prints "measuring" after
 * the warm-up, "measured" at the end, and a line of JSON when every record has been acknowledged.
 */
public final class FlatOut {
    private static final int VALUES = 1024;

    private final String topic;
    /** Generated in advance: a random letter per byte would limit the producer to about 120 MB/s. */
    private final byte[][] values;
    private final KafkaProducer<byte[], byte[]> producer;
    /** Of the current phase. Both phases run the same code, so that nothing is compiled again for the measurement. */
    private volatile Latencies latencies;
    private volatile Exception failure;
    private long sent;

    private FlatOut(String topic, int recordBytes, Properties config) {
        this.topic = topic;
        values = new byte[VALUES][recordBytes];
        var random = new SplittableRandom(1);
        for (byte[] value : values) {
            for (int i = 0; i < value.length; i++) value[i] = (byte) ('A' + random.nextInt(26));
        }
        producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    }

    public static void main(String[] args) throws Exception {
        var config = new Properties();
        config.put("enable.metrics.push", "false");
        for (int i = 4; i < args.length; i++) {
            String[] setting = args[i].split("=", 2);
            if (args[i].startsWith("@")) config.load(new FileReader(args[i].substring(1)));
            else config.put(setting[0], setting[1]);
        }
        Leaders.await(config, args[0]);
        var run = new FlatOut(args[0], Integer.parseInt(args[1]), config);
        run.measure(Double.parseDouble(args[2]), Double.parseDouble(args[3]));
    }

    private void measure(double warmupSeconds, double seconds) throws Exception {
        var measured = new Latencies();
        producer.partitionsFor(topic);
        latencies = new Latencies();
        sendFor(warmupSeconds);
        System.out.println("measuring");
        long started = System.nanoTime();
        latencies = measured;
        sendFor(seconds);
        long records = measured.total;
        double elapsedSeconds = (System.nanoTime() - started) / 1e9;
        System.out.println("measured");
        // Records that are still in flight count towards the latency, or a stall at the end would be hidden.
        producer.close();
        if (failure != null) throw failure;
        System.out.printf(
                Locale.ROOT,
                "{\"recordsPerSecond\":%.1f,\"p50Ms\":%d,\"p99Ms\":%d,\"p999Ms\":%d,\"measured\":%d,\"acknowledged\":%d}%n",
                records / elapsedSeconds,
                measured.percentileMs(0.5), measured.percentileMs(0.99), measured.percentileMs(0.999), records, sent);
    }

    private void sendFor(double seconds) {
        long end = System.nanoTime() + (long) (seconds * 1e9);
        while (failure == null && System.nanoTime() < end) send();
    }

    private void send() {
        byte[] value = values[(int) (sent++ % VALUES)];
        long started = System.nanoTime();
        producer.send(new ProducerRecord<>(topic, value), (metadata, error) -> {
            if (error != null) failure = error;
            else latencies.add(System.nanoTime() - started);
        });
    }

    /** Counts per millisecond, up to the producer's default `delivery.timeout.ms`. Only the producer's network thread adds to them. */
    private static final class Latencies {
        private final long[] counts = new long[120_001];
        private volatile long total;

        void add(long nanos) {
            counts[(int) Math.min(TimeUnit.NANOSECONDS.toMillis(nanos), counts.length - 1)]++;
            total++;
        }

        int percentileMs(double fraction) {
            if (total == 0) throw new IllegalStateException("no record was acknowledged during the measurement");
            int ms = 0;
            for (long seen = counts[0]; seen < fraction * total; seen += counts[ms]) ms++;
            return ms;
        }
    }
}
