// The Java clients of bench/many-brokers.ts. Each uses every partition, prints one line, and idles until it is stopped.
//   WideClient producer|consumer BOOTSTRAP

import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class WideClient {
    static final String TOPIC = "wide";
    static final int PARTITIONS = 256;

    public static void main(String[] args) throws Exception {
        // The one node behind all brokers would tell the client that it has reached the wrong one.
        Map<String, Object> config = Map.of("bootstrap.servers", args[1], "enable.metrics.push", false, "metadata.cluster.check.enable", false);
        if (args[0].equals("producer")) produce(config);
        else consume(config);
    }

    static void produce(Map<String, Object> config) throws Exception {
        var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
        var sent = IntStream.range(0, PARTITIONS).mapToObj(i -> producer.send(new ProducerRecord<>(TOPIC, i, null, new byte[1000])));
        for (var result : sent.toList()) result.get();
        System.out.println("ready");
        System.in.read();
        producer.close();
    }

    static void consume(Map<String, Object> config) {
        var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        var partitions = IntStream.range(0, PARTITIONS).mapToObj(i -> new TopicPartition(TOPIC, i)).toList();
        consumer.assign(partitions);
        for (var partition : partitions) consumer.seek(partition, 0);
        var seen = new HashSet<TopicPartition>();
        while (seen.size() < PARTITIONS) seen.addAll(consumer.poll(Duration.ofMillis(500)).partitions());
        System.out.println("ready");
        while (true) consumer.poll(Duration.ofMillis(500));
    }
}
