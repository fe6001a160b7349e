// Reads lines of "reader schema TAB writer schema". For each, prints Apache Avro's verdict and how Apache Avro prints the reader schema.

import java.io.*;
import java.nio.charset.StandardCharsets;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

public class AvroReference {
  public static void main(String[] args) throws IOException {
    try (var in = new BufferedReader(new FileReader(args[0], StandardCharsets.UTF_8));
        var out = new PrintWriter(args[1], StandardCharsets.UTF_8)) {
      for (String line; (line = in.readLine()) != null; ) {
        String[] pair = line.split("\t");
        Schema reader = new Schema.Parser().parse(pair[0]);
        Schema writer = new Schema.Parser().parse(pair[1]);
        out.println(verdict(reader, writer) + "\t" + reader);
      }
    }
  }

  private static String verdict(Schema reader, Schema writer) {
    try {
      return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
    } catch (RuntimeException e) {
      // The checker throws when a field's name and aliases match several of the writer's fields.
      if (String.valueOf(e.getMessage()).contains("matches multiple fields")) return "INCOMPATIBLE";
      throw e;
    }
  }
}
