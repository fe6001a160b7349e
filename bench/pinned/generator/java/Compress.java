import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.utils.internals.ByteBufferOutputStream;

/**
 * Compresses the records of a batch with the streams of Kafka's Java producer, at their default levels.
 *
 * <p>Arguments: FILE... Writes FILE.gzip, FILE.snappy, FILE.lz4 and FILE.zstd for each.
 */
public final class Compress {
    private static final byte MAGIC_V2 = 2;

    public static void main(String[] files) throws Exception {
        for (String file : files) {
            byte[] records = Files.readAllBytes(Path.of(file));
            for (String codec : new String[] {"gzip", "snappy", "lz4", "zstd"}) {
                var buffer = new ByteBufferOutputStream(records.length);
                try (OutputStream stream = Compression.of(codec).build().wrapForOutput(buffer, MAGIC_V2)) {
                    stream.write(records);
                }
                byte[] compressed = new byte[buffer.position()];
                buffer.buffer().flip().get(compressed);
                Files.write(Path.of(file + "." + codec), compressed);
            }
        }
    }
}
