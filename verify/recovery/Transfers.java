// Applies transfers between accounts exactly once, through a repartition topic and a RocksDB store, until it is killed.
// Reads "ID FROM TO AMOUNT" from `transfers`, and writes "ID ACCOUNT CHANGE BALANCE" to `ledger` for the debit and for the credit.
// The argument is a properties file with at least the bootstrap servers, the state directory and the group protocol.

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;

public class Transfers {
  public static void main(String[] args) throws Exception {
    var config = new Properties();
    try (var file = Files.newBufferedReader(Path.of(args[0]))) {
      config.load(file);
    }
    config.put("application.id", "bank");
    config.put("processing.guarantee", "exactly_once_v2");
    config.put("default.key.serde", Serdes.StringSerde.class);
    config.put("default.value.serde", Serdes.StringSerde.class);
    // Without the cache every entry is written.
    config.put("statestore.cache.max.bytes", "0");
    // The default is 30 s, which is longer than most clusters of this suite live.
    config.put("repartition.purge.interval.ms", "10000");
    config.put("enable.metrics.push", "false");
    var builder = new StreamsBuilder();
    builder.<String, String>stream("transfers")
        .flatMap((key, transfer) -> {
          var fields = transfer.split(" ");
          return List.of(
              KeyValue.pair(fields[1], fields[0] + " " + fields[1] + " -" + fields[3]),
              KeyValue.pair(fields[2], fields[0] + " " + fields[2] + " " + fields[3]));
        })
        .groupByKey()
        .aggregate(() -> "0", (account, entry, last) -> entry + " " + (lastNumberOf(last) + lastNumberOf(entry)))
        .toStream()
        .to("ledger");
    var streams = new KafkaStreams(builder.build(), config);
    streams.setStateListener((state, before) -> {
      if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
      if (state == KafkaStreams.State.RUNNING) System.out.println("running");
    });
    streams.start();
    Thread.currentThread().join();
  }

  private static long lastNumberOf(String text) {
    return Long.parseLong(text.substring(text.lastIndexOf(' ') + 1));
  }
}
