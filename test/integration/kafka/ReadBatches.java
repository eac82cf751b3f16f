import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MutableRecordBatch;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.utils.Utils;

/**
 * Kafka's own reader of record batches, as its consumers use it. Each line of the input holds batches in base64, each line
 * of the output their records as JSON; keys, values and header values are base64, or null. It fails where a checksum is wrong.
 *
 * `java -cp 'JARS/*' ReadBatches.java`
 */
public final class ReadBatches {
  public static void main(String[] arguments) throws Exception {
    ObjectMapper json = new ObjectMapper();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      List<Object> records = new ArrayList<>();
      ByteBuffer bytes = ByteBuffer.wrap(Base64.getDecoder().decode(line));
      for (MutableRecordBatch batch : MemoryRecords.readableRecords(bytes).batches()) {
        batch.ensureValid();
        for (Record record : batch) records.add(shown(record));
      }
      System.out.println(json.writeValueAsString(records));
    }
  }

  private static Map<String, Object> shown(Record record) {
    List<Object> headers = new ArrayList<>();
    for (Header header : record.headers()) headers.add(Arrays.asList(header.key(), text(header.value())));
    Map<String, Object> shown = new LinkedHashMap<>();
    shown.put("offset", record.offset());
    shown.put("timestamp", record.timestamp());
    shown.put("key", text(record.hasKey() ? Utils.toArray(record.key()) : null));
    shown.put("headers", headers);
    shown.put("value", text(record.hasValue() ? Utils.toArray(record.value()) : null));
    return shown;
  }

  private static String text(byte[] bytes) {
    return bytes == null ? null : Base64.getEncoder().encodeToString(bytes);
  }
}
