import java.io.*;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.security.JaasContext;

/** Each line of input is a file or a JAAS line in base64. Prints its entries as JSON, or null if it is refused. */
public class ReadSettings {
  public static void main(String[] arguments) {
    new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
      try {
        System.out.println(read(arguments[0], Base64.getDecoder().decode(line)).entrySet().stream()
            .map(entry -> json(entry.getKey()) + ":" + json(entry.getValue()))
            .collect(Collectors.joining(",", "{", "}")));
      } catch (RuntimeException | IOException refused) {
        System.out.println("null");
      }
    });
  }

  static Map<?, ?> read(String kind, byte[] bytes) throws IOException {
    if (kind.equals("jaas")) {
      var config = Map.of("sasl.jaas.config", new Password(new String(bytes, "UTF-8")));
      return JaasContext.loadClientContext(config).configurationEntries().get(0).getOptions();
    }
    var properties = new Properties();
    properties.load(new ByteArrayInputStream(bytes));
    return properties;
  }

  static String json(Object text) {
    return text.toString().chars()
        .mapToObj(unit -> "\\u" + Integer.toHexString(0x10000 | unit).substring(1))
        .collect(Collectors.joining("", "\"", "\""));
  }
}
