// Counts the last three words of each line exactly once, through a repartition topic and a RocksDB store, until it is killed.
// Arguments: bootstrap, input topic, output topic, state directory.

import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

public class StreamsWordCount {
  public static void main(String[] args) throws Exception {
    var config = new Properties();
    config.put("bootstrap.servers", args[0]);
    config.put("application.id", "word-count");
    config.put("processing.guarantee", "exactly_once_v2");
    config.put("state.dir", args[3]);
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    // Without the cache every count is written, so the test can check each one.
    config.put("statestore.cache.max.bytes", "0");
    config.put("commit.interval.ms", "300");
    config.put("session.timeout.ms", "10000");
    config.put("heartbeat.interval.ms", "1000");
    var builder = new StreamsBuilder();
    builder.<String, String>stream(args[1])
        .flatMapValues(line -> {
          var words = List.of(line.split(" "));
          return words.subList(words.size() - 3, words.size());
        })
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .mapValues((word, count) -> word + " " + count)
        .to(args[2]);
    var streams = new KafkaStreams(builder.build(), config);
    streams.setStateListener((state, before) -> {
      if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
    });
    streams.start();
    Thread.currentThread().join();
  }
}
