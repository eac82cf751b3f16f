import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.sun.management.OperatingSystemMXBean;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * What Winnow is measured against: Kafka's official consumer, which reads a whole topic and filters it with Jackson's
 * streaming parser. It takes a command a line and answers each with a line:
 *
 *   fill TOPIC CODEC FILE N   one record for each line of the file, N in a batch
 *   scan TOPIC whole|early    "checksum nanoseconds": of the offsets that match, and of the processor, all threads together
 *   consume ADDRESS TOPIC GROUP SLOT|all
 *                             as a member of a group: "checksum nanoseconds records bytes committed"
 *
 * A record matches where `source.slot` is below 500, or below SLOT. `whole` reads every value to its end, so that a broken
 * one is found; `early` stops at the field. `all` parses each record that arrives too, as a program would, but keeps them all.
 */
public final class FilteringConsumer {
  private static final long SLOT_BELOW = 500;
  private static final Duration CONSUME_TIME_MAX = Duration.ofMinutes(1);
  private static final JsonFactory JSON = new JsonFactory();
  private static final OperatingSystemMXBean SYSTEM =
      (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();

  public static void main(String[] arguments) throws Exception {
    String address = arguments[0];
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = commands.readLine()) != null; ) {
      String[] words = line.split(" ");
      System.out.println(
          switch (words[0]) {
            case "fill" -> fill(address, words[1], words[2], Path.of(words[3]), Integer.parseInt(words[4]));
            case "scan" -> scan(address, words[1], words[2].equals("early"));
            case "consume" -> consume(words[1], words[2], words[3], words[4]);
            default -> throw new IllegalArgumentException(line);
          });
    }
  }

  private static String fill(String address, String topic, String codec, Path file, int batchRecords)
      throws IOException {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", address, "compression.type", codec, "batch.size", 1 << 20, "linger.ms", 60_000);
    ByteArraySerializer serializer = new ByteArraySerializer();
    try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(settings, serializer, serializer);
        BufferedReader lines = Files.newBufferedReader(file)) {
      int count = 0;
      for (String line; (line = lines.readLine()) != null; ) {
        byte[] key = ("satellite-" + count % 1000).getBytes(StandardCharsets.UTF_8);
        producer.send(new ProducerRecord<>(topic, 0, key, line.getBytes(StandardCharsets.UTF_8)));
        if (++count % batchRecords == 0) producer.flush();
      }
    }
    return "filled";
  }

  private static String scan(String address, String topic, boolean stopsEarly) throws IOException {
    long before = SYSTEM.getProcessCpuTime();
    int checksum = 0x811c9dc5;
    TopicPartition partition = new TopicPartition(topic, 0);
    ByteArrayDeserializer deserializer = new ByteArrayDeserializer();
    try (KafkaConsumer<byte[], byte[]> consumer =
        new KafkaConsumer<>(Map.of("bootstrap.servers", address), deserializer, deserializer)) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      while (consumer.position(partition) < end) {
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
          if (matches(record.value(), SLOT_BELOW, stopsEarly)) checksum = add(checksum, record.offset());
        }
      }
    }
    return Integer.toUnsignedString(checksum) + " " + (SYSTEM.getProcessCpuTime() - before);
  }

  private static String consume(String address, String topic, String group, String slot) throws IOException {
    long slotBelow = slot.equals("all") ? Long.MAX_VALUE : Long.parseLong(slot);
    TopicPartition partition = new TopicPartition(topic, 0);
    Set<TopicPartition> partitions = Set.of(partition);
    // Closing waits for the last fetch, so that one is kept short.
    Map<String, Object> settings = Map.of("bootstrap.servers", address, "group.id", group, "fetch.max.wait.ms", 20);
    ByteArrayDeserializer deserializer = new ByteArrayDeserializer();
    try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(settings, deserializer, deserializer)) {
      long end = consumer.endOffsets(partitions).get(partition);
      consumer.commitSync(Map.of(partition, new OffsetAndMetadata(0)));
      consumer.subscribe(List.of(topic));
      long deadline = System.nanoTime() + CONSUME_TIME_MAX.toNanos();
      long before = SYSTEM.getProcessCpuTime();
      int checksum = 0x811c9dc5;
      int received = 0;
      while (consumer.assignment().isEmpty() || consumer.position(partition) < end) {
        if (System.nanoTime() > deadline) throw new IOException(group + " didn't reach the end of " + topic);
        for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
          received++;
          if (matches(record.value(), slotBelow, false)) checksum = add(checksum, record.offset());
        }
      }
      long spent = SYSTEM.getProcessCpuTime() - before;
      consumer.commitSync();
      long committed = consumer.committed(partitions).get(partition).offset();
      return Integer.toUnsignedString(checksum) + " " + spent + " " + received + " " + bytesRead(consumer) + " " + committed;
    }
  }

  /** Counts all that the consumer has read from its sockets. */
  private static long bytesRead(KafkaConsumer<?, ?> consumer) {
    return consumer.metrics().values().stream()
        .filter(metric -> metric.metricName().group().equals("consumer-metrics"))
        .filter(metric -> metric.metricName().name().equals("incoming-byte-total"))
        .map(metric -> ((Double) metric.metricValue()).longValue())
        .findFirst()
        .orElseThrow();
  }

  /** The same as `Checksum` in bench/support/harness.ts. */
  private static int add(int checksum, long offset) {
    return (checksum ^ (int) offset) * 0x01000193;
  }

  private static boolean matches(byte[] value, long slotBelow, boolean stopsEarly) throws IOException {
    boolean isMatch = false;
    try (JsonParser json = JSON.createParser(value)) {
      if (json.nextToken() != JsonToken.START_OBJECT) return false;
      while (json.nextToken() == JsonToken.FIELD_NAME) {
        boolean isSource = json.currentName().equals("source");
        if (json.nextToken() != JsonToken.START_OBJECT || !isSource) {
          json.skipChildren();
          continue;
        }
        while (json.nextToken() == JsonToken.FIELD_NAME) {
          boolean isSlot = json.currentName().equals("slot");
          if (json.nextToken() == JsonToken.VALUE_NUMBER_INT && isSlot) {
            isMatch = json.getLongValue() < slotBelow;
            if (stopsEarly) return isMatch;
          }
          json.skipChildren();
        }
      }
      return json.nextToken() == null && isMatch;
    }
  }
}
