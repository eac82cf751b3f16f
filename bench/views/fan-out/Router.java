import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.processor.StreamPartitioner;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.processor.api.RecordMetadata;

/**
 * A Kafka Streams application that parses each record once, and copies it to every derived topic that wants it. The
 * copy's key has the original's partition and offset, 4 bytes each, so its readers write the same receipts as a view's.
 *
 * A run is three commands, and each is answered with a line:
 *
 *   a Job as JSON   creates the topics, joins the group, and waits at the first record
 *   go              processes the records
 *   stop
 */
public final class Router {
  private static final JsonFactory JSON = new JsonFactory();

  public record Route(String topic, int fromSlot, int toSlot) {}

  public record Job(String base, int partitions, long fromOffset, List<Route> routes, Map<String, Object> settings) {}

  public static void main(String[] arguments) throws Exception {
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = commands.readLine()) != null; ) {
      Job job = new ObjectMapper().readValue(line, Job.class);
      prepare(job);
      CompletableFuture<Void> ready = new CompletableFuture<>(), go = new CompletableFuture<>();
      try (KafkaStreams streams = new KafkaStreams(topologyOf(job, ready, go), new StreamsConfig(job.settings))) {
        streams.start();
        ready.get(2, TimeUnit.MINUTES);
        System.out.println("ready");
        commands.readLine();
        go.complete(null);
        System.out.println("started");
        commands.readLine();
      }
      System.out.println("stopped");
    }
  }

  private static void prepare(Job job) throws Exception {
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    for (int partition = 0; partition < job.partitions; partition++)
      offsets.put(new TopicPartition(job.base, partition), new OffsetAndMetadata(job.fromOffset));
    List<NewTopic> topics = job.routes.stream().map(route -> new NewTopic(route.topic, job.partitions, (short) 1)).toList();
    try (Admin admin = Admin.create(job.settings)) {
      admin.createTopics(topics).all().get();
      admin.alterConsumerGroupOffsets((String) job.settings.get("application.id"), offsets).all().get();
    }
  }

  private static Topology topologyOf(Job job, CompletableFuture<Void> ready, CompletableFuture<Void> go) {
    class Routing extends ContextualProcessor<byte[], byte[], byte[], byte[]> {
      @Override
      public void process(Record<byte[], byte[]> record) {
        if (!go.isDone()) {
          ready.complete(null);
          go.join();
        }
        int slot = slotOf(record.value());
        for (Route route : job.routes)
          if (slot >= route.fromSlot && slot < route.toSlot) context().forward(record.withKey(origin()), route.topic);
      }

      private byte[] origin() {
        RecordMetadata source = context().recordMetadata().orElseThrow();
        return ByteBuffer.allocate(8).putInt(source.partition()).putInt(Math.toIntExact(source.offset())).array();
      }
    }

    @SuppressWarnings("removal") // The deprecated method is still the one that a partitioner must implement.
    StreamPartitioner<byte[], byte[]> samePartition =
        (topic, key, value, partitions) -> Optional.of(Set.of(ByteBuffer.wrap(key).getInt()));
    Topology topology = new Topology();
    topology.addSource("base", new ByteArrayDeserializer(), new ByteArrayDeserializer(), job.base);
    topology.addProcessor("routing", () -> new Routing(), "base");
    ByteArraySerializer bytes = new ByteArraySerializer();
    for (Route route : job.routes) topology.addSink(route.topic, route.topic, bytes, bytes, samePartition, "routing");
    return topology;
  }

  /** Reads to the end of the payload, as the other sides do, and builds no tree. Only `source` has a `slot`. */
  private static int slotOf(byte[] value) {
    int slot = -1;
    try (JsonParser json = JSON.createParser(value)) {
      for (JsonToken token; (token = json.nextToken()) != null; )
        if (token == JsonToken.FIELD_NAME && json.currentName().equals("slot")) slot = json.nextIntValue(-1);
    } catch (IOException failure) {
      throw new UncheckedIOException(failure);
    }
    return slot;
  }
}
