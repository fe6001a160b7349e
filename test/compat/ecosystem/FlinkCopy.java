// Copies a topic, with checkpoints: first with an exactly-once sink and Flink's default transaction timeout, which must be refused,
// then at least once until it is killed.
// Arguments: bootstrap, input topic (also the group), output topic.

import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class FlinkCopy {
  public static void main(String[] args) throws Exception {
    try {
      copy(args, DeliveryGuarantee.EXACTLY_ONCE);
    } catch (Exception error) {
      Throwable cause = error;
      while (cause.getCause() != null) cause = cause.getCause();
      System.out.println("EXACTLY_ONCE failed: " + cause);
    }
    copy(args, DeliveryGuarantee.AT_LEAST_ONCE);
  }

  static void copy(String[] args, DeliveryGuarantee guarantee) throws Exception {
    var config = new Configuration();
    config.setString("restart-strategy.type", "none");
    config.setString("rest.bind-address", "127.0.0.1");
    var flink = StreamExecutionEnvironment.createLocalEnvironment(1, config);
    flink.enableCheckpointing(1000);
    var source = KafkaSource.<String>builder()
        .setBootstrapServers(args[0])
        .setTopics(args[1])
        .setGroupId(args[1])
        .setValueOnlyDeserializer(new SimpleStringSchema());
    var records = KafkaRecordSerializationSchema.<String>builder()
        .setTopic(args[2])
        .setValueSerializationSchema(new SimpleStringSchema());
    var sink = KafkaSink.<String>builder()
        .setBootstrapServers(args[0])
        .setRecordSerializer(records.build())
        .setDeliveryGuarantee(guarantee)
        .setTransactionalIdPrefix("copy");
    flink.fromSource(source.build(), WatermarkStrategy.noWatermarks(), "in")
        .sinkTo(sink.build());
    flink.execute();
  }
}
