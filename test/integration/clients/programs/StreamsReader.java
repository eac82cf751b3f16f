import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/**
 * Kafka Streams with a store in memory, which it must restore from its changelog at each start. The store gets one
 * entry for each record. A task that starts prints "restored PARTITION ENTRIES".
 */
public final class StreamsReader extends ContextualProcessor<String, String, Void, Void> {
  private KeyValueStore<Long, String> seen;

  public static void main(String[] arguments) {
    Program program = Program.of(arguments);
    Properties settings = new Properties();
    settings.putAll(program.settings());
    settings.put("application.id", program.group());
    StreamsBuilder builder = new StreamsBuilder();
    var text = Serdes.String();
    builder.addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("seen"), Serdes.Long(), text));
    builder.stream(program.topics(), Consumed.with(text, text)).process(StreamsReader::new, "seen");
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    // If it stayed in the group, the next start would wait 45 seconds for it.
    CloseOptions leaving = CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP);
    Program.atEnd(() -> streams.close(leaving));
    streams.start();
  }

  @Override
  public void init(ProcessorContext<Void, Void> context) {
    super.init(context);
    seen = context.getStateStore("seen");
    System.out.println("restored " + context.taskId().partition() + " " + seen.approximateNumEntries());
  }

  @Override
  public void process(Record<String, String> record) {
    var place = context().recordMetadata().orElseThrow();
    seen.put(place.offset(), "");
    Program.show(place.topic(), place.partition(), place.offset(), record.value());
  }
}
