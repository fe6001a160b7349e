// Copies a topic with an exactly-once sink until it is killed. Arguments: bootstrap, input topic, output topic, checkpoint directory, and
// optionally the checkpoint to restore.

import java.nio.charset.StandardCharsets;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class FlinkExactlyOnce {
  public static void main(String[] args) throws Exception {
    var config = new Configuration();
    config.setString("rest.bind-address", "127.0.0.1");
    // The loss of a node must not fail the job.
    config.setString("restart-strategy.type", "none");
    config.setString("execution.checkpointing.dir", "file://" + args[3]);
    config.setString("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
    if (args.length > 4) config.setString("execution.state-recovery.path", "file://" + args[4]);
    var flink = StreamExecutionEnvironment.createLocalEnvironment(2, config);
    flink.enableCheckpointing(1000);
    var source = KafkaSource.<String>builder()
        .setBootstrapServers(args[0])
        .setTopics(args[1])
        .setGroupId("copy")
        .setValueOnlyDeserializer(new SimpleStringSchema());
    var records = KafkaRecordSerializationSchema.<String>builder()
        .setTopic(args[2])
        .setKeySerializationSchema((String line) -> line.split(" ")[0].getBytes(StandardCharsets.UTF_8))
        .setValueSerializationSchema(new SimpleStringSchema());
    var sink = KafkaSink.<String>builder()
        .setBootstrapServers(args[0])
        .setRecordSerializer(records.build())
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix("copy")
        .setProperty("transaction.timeout.ms", "900000");
    flink.fromSource(source.build(), WatermarkStrategy.noWatermarks(), "in").uid("in")
        .sinkTo(sink.build()).uid("out");
    flink.execute();
  }
}
