// Captures PostgreSQL's changes into two topics until it is killed: `json` in JsonConverter's envelopes, and `avro` in Confluent's framing.
// Arguments: bootstrap, the registry's URL, PostgreSQL's port.

import com.fasterxml.jackson.databind.ObjectMapper;
import io.apicurio.registry.utils.converter.avro.AvroData;
import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.EncoderFactory;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.json.JsonConverter;

public class DebeziumFormats {
  static final AvroData AVRO = new AvroData(100);
  static final ObjectMapper JSON = new ObjectMapper();
  static final Map<Schema, Integer> IDS = new HashMap<>();

  public static void main(String[] args) throws Exception {
    var config = new Properties();
    config.put("name", "shop");
    config.put("topic.prefix", "shop");
    config.put("connector.class", "io.debezium.connector.postgresql.PostgresConnector");
    config.put("plugin.name", "pgoutput");
    config.put("database.hostname", "127.0.0.1");
    config.put("database.port", args[2]);
    config.put("database.user", "postgres");
    config.put("database.dbname", "postgres");
    config.put("offset.storage", "org.apache.kafka.connect.storage.MemoryOffsetBackingStore");
    var bytes = new ByteArraySerializer();
    var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", args[0]), bytes, bytes);
    var json = new JsonConverter();
    json.configure(Map.of(), false);
    DebeziumEngine.create(Connect.class)
        .using(config)
        .notifying(change -> {
          var record = change.value();
          try {
            var key = json.fromConnectData("json", record.keySchema(), record.key());
            var value = json.fromConnectData("json", record.valueSchema(), record.value());
            producer.send(new ProducerRecord<>("json", key, value)).get();
            key = avro(args[1], "avro-key", record.keySchema(), record.key());
            value = avro(args[1], "avro-value", record.valueSchema(), record.value());
            producer.send(new ProducerRecord<>("avro", key, value)).get();
          } catch (Exception error) {
            throw new IllegalStateException(error);
          }
        })
        .build()
        .run();
    System.exit(1);
  }

  static byte[] avro(String registry, String subject, Schema schema, Object value) throws Exception {
    if (value == null) return null;
    var avroSchema = AVRO.fromConnectSchema(schema);
    if (!IDS.containsKey(schema)) {
      var request = HttpRequest.newBuilder(URI.create(registry + "/subjects/" + subject + "/versions"))
          .header("Content-Type", "application/json")
          .POST(HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(Map.of("schema", avroSchema.toString()))));
      var response = HttpClient.newHttpClient().send(request.build(), HttpResponse.BodyHandlers.ofString());
      if (response.statusCode() != 200) throw new IllegalStateException(response.body());
      IDS.put(schema, JSON.readTree(response.body()).get("id").asInt());
    }
    var out = new ByteArrayOutputStream();
    out.write(0);
    new DataOutputStream(out).writeInt(IDS.get(schema));
    var encoder = EncoderFactory.get().directBinaryEncoder(out, null);
    new GenericDatumWriter<>(avroSchema).write(AVRO.fromConnectData(schema, value), encoder);
    return out.toByteArray();
  }
}
