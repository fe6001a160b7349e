// Consumes a topic with a Spring Kafka listener that always throws, so that Spring writes a dead letter for each record. It exits after
// the given number of them. Arguments: bootstrap, topic, dead-letter topic, group, count.

import java.util.Map;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.listener.MessageListener;
import org.springframework.util.backoff.FixedBackOff;

public class SpringDeadLetters {
  public static void main(String[] args) throws Exception {
    var template = new KafkaTemplate<>(new DefaultKafkaProducerFactory<>(
        Map.<String, Object>of("bootstrap.servers", args[0]), new StringSerializer(), new StringSerializer()));
    var consumers = new DefaultKafkaConsumerFactory<>(
        Map.<String, Object>of("bootstrap.servers", args[0], "group.id", args[3], "auto.offset.reset", "earliest"),
        new StringDeserializer(), new StringDeserializer());
    var properties = new ContainerProperties(args[1]);
    properties.setMessageListener((MessageListener<String, String>) record -> {
      throw new IllegalStateException("failed on purpose");
    });
    var recoverer = new DeadLetterPublishingRecoverer(template, (record, error) -> new TopicPartition(args[2], 0));
    var written = new CountDownLatch(Integer.parseInt(args[4]));
    var container = new KafkaMessageListenerContainer<>(consumers, properties);
    container.setCommonErrorHandler(new DefaultErrorHandler((record, error) -> {
      recoverer.accept(record, error);
      written.countDown();
    }, new FixedBackOff(0, 0)));
    container.start();
    written.await();
    container.stop();
    System.out.println("dead letters written");
    System.exit(0);
  }
}
