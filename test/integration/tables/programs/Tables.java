import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StoreQueryParameters;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.InvalidStateStoreException;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.QueryableStoreTypes;

/**
 * A KTable for each topic of change events. Arguments: ADDRESS APPLICATION TOPIC…
 *
 * For each topic on its input, it prints the `after` of every entry as a JSON array, or null while Streams isn't ready.
 */
public final class Tables {
  private static final ObjectMapper JSON = new ObjectMapper();

  public static void main(String[] arguments) throws JsonProcessingException {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", arguments[0]);
    settings.put("application.id", arguments[1]);
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    StreamsBuilder builder = new StreamsBuilder();
    for (String topic : List.of(arguments).subList(2, arguments.length)) builder.table(topic, Materialized.as(topic));
    try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
      streams.start();
      for (Scanner input = new Scanner(System.in); input.hasNextLine(); ) {
        System.out.println(rowsOf(streams, input.nextLine()));
      }
    }
  }

  private static List<JsonNode> rowsOf(KafkaStreams streams, String topic) throws JsonProcessingException {
    var store = StoreQueryParameters.fromNameAndType(topic, QueryableStoreTypes.<String, String>keyValueStore());
    try (var entries = streams.store(store).all()) {
      List<JsonNode> rows = new ArrayList<>();
      while (entries.hasNext()) rows.add(JSON.readTree(entries.next().value).at("/payload/after"));
      return rows;
    } catch (InvalidStateStoreException notReady) {
      return null;
    }
  }
}
