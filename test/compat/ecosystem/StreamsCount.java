// Counts the values of a topic, through a repartition topic and a state store with a changelog, until it is killed.
// Arguments: bootstrap, input topic, output topic, state directory.

import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

public class StreamsCount {
  public static void main(String[] args) throws Exception {
    var config = new Properties();
    config.put("bootstrap.servers", args[0]);
    config.put("application.id", args[1] + "-count");
    config.put("state.dir", args[3]);
    config.put("commit.interval.ms", "500");
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    // The next instance takes over when the session of the killed one has expired.
    config.put("session.timeout.ms", "10000");
    var builder = new StreamsBuilder();
    builder.<String, String>stream(args[1])
        .groupBy((key, value) -> value)
        .count()
        .toStream()
        .mapValues((word, count) -> word + "=" + count)
        .to(args[2]);
    var streams = new KafkaStreams(builder.build(), config);
    streams.setStateListener((state, before) -> {
      if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
    });
    streams.start();
    Thread.currentThread().join();
  }
}
