// Copies a topic in the transactions of a Spring Kafka listener container until it is killed. The listener throws after every fifth batch,
// which rolls the transaction back. Arguments: bootstrap, input topic, output topic, prefix of the transactional ids.

import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.BatchMessageListener;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.kafka.listener.KafkaMessageListenerContainer;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.util.backoff.FixedBackOff;

public class SpringCopy {
  public static void main(String[] args) throws Exception {
    var producers = new DefaultKafkaProducerFactory<>(
        Map.<String, Object>of("bootstrap.servers", args[0], "transaction.timeout.ms", 20_000),
        new StringSerializer(), new StringSerializer());
    producers.setTransactionIdPrefix(args[3]);
    var consumers = new DefaultKafkaConsumerFactory<>(
        Map.<String, Object>of(
            "bootstrap.servers", args[0],
            "group.id", "copy",
            "isolation.level", "read_committed",
            "auto.offset.reset", "earliest",
            "session.timeout.ms", 10_000,
            "heartbeat.interval.ms", 1000),
        new StringDeserializer(), new StringDeserializer());
    var template = new KafkaTemplate<>(producers);
    var batches = new AtomicInteger();
    var properties = new ContainerProperties(args[1]);
    properties.setKafkaAwareTransactionManager(new KafkaTransactionManager<>(producers));
    properties.setMessageListener((BatchMessageListener<String, String>) records -> {
      for (var record : records) template.send(args[2], record.partition(), record.key(), record.value());
      template.flush();
      if (batches.incrementAndGet() % 5 == 0) throw new IllegalStateException("rolled back on purpose");
    });
    var container = new KafkaMessageListenerContainer<>(consumers, properties);
    // By default Spring skips records after ten attempts.
    container.setAfterRollbackProcessor(new DefaultAfterRollbackProcessor<>(new FixedBackOff(0, FixedBackOff.UNLIMITED_ATTEMPTS)));
    container.start();
    while (container.isRunning()) Thread.sleep(500);
    System.exit(1);
  }
}
