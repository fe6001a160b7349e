import java.io.FileReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Apache Kafka's Java consumer as a member of a group (member.ts describes the protocol). */
public final class Member {
    private static final long COMMIT_EVERY_MS = 200;
    private static volatile boolean over;
    private static long newestMs;

    public static void main(String[] arguments) throws IOException, InterruptedException {
        boolean autoCommit = arguments.length > 4 && arguments[4].equals("auto");
        long lagMs = arguments.length > 5 ? Long.parseLong(arguments[5]) : 0;
        long commitEveryMs = arguments.length > 4 && !autoCommit ? Long.parseLong(arguments[4]) : COMMIT_EVERY_MS;
        Properties properties = new Properties();
        String access = System.getenv("LOAD_ACCESS");
        if (access != null) try (FileReader file = new FileReader(access + ".properties")) {
            properties.load(file);
        }
        properties.put("bootstrap.servers", arguments[0]);
        properties.put("group.id", arguments[2]);
        properties.put("client.id", arguments[3]);
        properties.put("auto.offset.reset", "earliest");
        properties.put("enable.auto.commit", String.valueOf(autoCommit));
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(arguments[1]), new Shares());
        Thread listener = new Thread(Member::listen, "end");
        listener.setDaemon(true);
        listener.start();
        long committed = 0;
        while (!over) {
            telling("poll", () -> tell(consumer.poll(Duration.ofMillis(100))));
            Thread.sleep(Math.max(0, newestMs + lagMs - System.currentTimeMillis()));
            if (autoCommit || System.currentTimeMillis() - committed < commitEveryMs) continue;
            committed = System.currentTimeMillis();
            telling("commit", consumer::commitSync);
        }
        telling("leave", consumer::close);
        System.exit(0);
    }

    private static void tell(ConsumerRecords<String, String> records) {
        for (TopicPartition place : records.partitions()) {
            StringBuilder line = new StringBuilder("given " + place.partition());
            for (ConsumerRecord<String, String> record : records.records(place)) {
                newestMs = Math.max(newestMs, record.timestamp());
                line.append(' ').append(record.offset()).append(' ').append(record.value().split("\n", 2)[0]);
            }
            say(line.toString());
        }
    }

    private static void telling(String what, Runnable work) {
        try {
            work.run();
        } catch (RuntimeException error) {
            say("failed " + what + " " + String.valueOf(error).replace('\n', ' '));
        }
    }

    private static void listen() {
        try {
            while (System.in.read() >= 0) continue;
        } catch (IOException ended) {
            // The harness is gone, which is the end too.
        }
        over = true;
    }

    private static synchronized void say(String line) {
        byte[] bytes = (line + "\n").getBytes(StandardCharsets.UTF_8);
        System.out.write(bytes, 0, bytes.length);
        System.out.flush();
    }

    private static final class Shares implements ConsumerRebalanceListener {
        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            StringBuilder line = new StringBuilder("share");
            partitions.forEach(place -> line.append(' ').append(place.partition()));
            say(line.toString());
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
    }
}
