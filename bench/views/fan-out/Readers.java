import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * Kafka's official consumers, a thread each, which write receipts (receipts.ts). It answers each command with a line:
 *
 *   start FILE ADDRESS,... BASE|PREFIX* PARTITIONS OFFSET USER|- CA|- length|checksum WISH...
 *          one consumer and address for each wish (workload.ts)
 *   stop   the milliseconds of each poll that had records, as JSON
 *
 * With a base, each consumer filters for itself with Jackson's streaming parser. With `*`, it reads the view or derived topic
 * that is named like its wish, and keeps all that arrives. It still parses those records, as a program would.
 */
public final class Readers {
  private static final JsonFactory JSON = new JsonFactory();

  public static void main(String[] arguments) throws Exception {
    BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = commands.readLine()) != null; ) {
      String[] words = line.split(" ");
      List<Double> pollsMs = new ArrayList<>();
      try (OutputStream receipts = new FileOutputStream(words[1], true)) {
        List<Reader> readers = new ArrayList<>();
        for (int word = 9; word < words.length; word++) readers.add(new Reader(word - 9, words[word], words, receipts));
        readers.forEach(Thread::start);
        System.out.println("started");
        commands.readLine();
        for (Reader reader : readers) reader.consumer.wakeup();
        for (Reader reader : readers) {
          reader.join();
          pollsMs.addAll(reader.pollsMs);
        }
      }
      System.out.println(pollsMs);
    }
  }

  private static final class Reader extends Thread {
    final KafkaConsumer<byte[], byte[]> consumer;
    final List<Double> pollsMs = new ArrayList<>();
    private final int number;
    private final Wish wish;
    private final boolean keepsAll, hasChecksums;
    private final OutputStream receipts;

    Reader(int number, String name, String[] command, OutputStream receipts) {
      this.number = number;
      this.receipts = receipts;
      wish = wishNamed(name);
      keepsAll = command[3].endsWith("*");
      hasChecksums = command[8].equals("checksum");
      Map<String, Object> settings = securityOf(command[6], command[7]);
      settings.put("bootstrap.servers", command[2].split(",")[number]);
      settings.put("isolation.level", "read_committed");
      consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
      String topic = command[3].replace("*", name);
      List<TopicPartition> partitions =
          IntStream.range(0, Integer.parseInt(command[4])).mapToObj(index -> new TopicPartition(topic, index)).toList();
      consumer.assign(partitions);
      for (TopicPartition partition : partitions) consumer.seek(partition, Long.parseLong(command[5]));
    }

    @Override
    public void run() {
      try (consumer) {
        while (true) poll();
      } catch (WakeupException stopped) {
        return;
      } catch (IOException failure) {
        throw new IllegalStateException(failure);
      }
    }

    private void poll() throws IOException {
      long before = System.nanoTime();
      ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofMinutes(1));
      if (!records.isEmpty()) pollsMs.add((System.nanoTime() - before) / 1e6);
      StringBuilder lines = new StringBuilder();
      for (ConsumerRecord<byte[], byte[]> record : records) {
        if (!wish.wants(record) && !keepsAll) continue;
        // Only the records of a derived topic have a key (Router.java).
        long offset = record.key() == null ? record.offset() : ByteBuffer.wrap(record.key()).getInt(4);
        long mark = hasChecksums ? checksumOf(record.value()) : record.value().length;
        lines.append(number + " " + record.partition() + " " + offset + " " + mark + "\n");
      }
      if (!lines.isEmpty()) receipts.write(lines.toString().getBytes(StandardCharsets.UTF_8));
    }
  }

  /** A user's password is its name. */
  private static Map<String, Object> securityOf(String user, String ca) {
    boolean hasLogin = !user.equals("-"), hasTls = !ca.equals("-");
    String module = "org.apache.kafka.common.security.plain.PlainLoginModule";
    String jaas = "%s required username=\"%s\" password=\"%s\";".formatted(module, user, user);
    Map<String, Object> settings = new HashMap<>();
    settings.put("security.protocol", (hasLogin ? "SASL_" : "") + (hasTls ? "SSL" : "PLAINTEXT"));
    if (hasLogin) settings.putAll(Map.of("sasl.mechanism", "PLAIN", "sasl.jaas.config", jaas));
    if (hasTls) settings.putAll(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", ca));
    return settings;
  }

  private static long checksumOf(byte[] value) {
    CRC32C checksum = new CRC32C();
    checksum.update(value);
    return checksum.getValue();
  }

  private interface Wish {
    boolean wants(ConsumerRecord<byte[], byte[]> record) throws IOException;
  }

  private static Wish wishNamed(String name) {
    if (name.startsWith("tenant-")) return record -> true;
    if (name.startsWith("slots-")) {
      int from = Integer.parseInt(name.split("-")[1]);
      int to = Integer.parseInt(name.split("-")[2]);
      return record -> {
        int slot = new Change(record.value()).slot;
        return slot >= from && slot < to;
      };
    }
    return switch (name) {
      case "safe-mode-entered" -> record -> new Change(record.value()).hasEnteredSafeMode();
      case "safe-mode-updates" -> record -> new Change(record.value()).isSafeUpdate();
      case "heavy-cargo" -> record -> new Change(record.value()).hasHeavyCargo();
      case "thruster-alarms" ->
          record -> header(record, "unit").equals("thruster") && Integer.parseInt(header(record, "severity")) >= 2;
      default -> throw new IllegalArgumentException(name);
    };
  }

  private static String header(ConsumerRecord<byte[], byte[]> record, String key) {
    return new String(record.headers().lastHeader(key).value(), StandardCharsets.UTF_8);
  }

  /** The fields that the filters read. The rest of a payload is skipped, and makes no objects. */
  private static final class Change {
    private static final Set<String> KINDS = Set.of("hydrazine", "xenon", "water", "oxygen");
    int slot;
    private String table, op, modeBefore, modeAfter, region, kind, massKg;
    private boolean hasModeChanged;

    Change(byte[] value) throws IOException {
      try (JsonParser json = JSON.createParser(value)) {
        json.nextToken();
        while (json.nextToken() == JsonToken.FIELD_NAME) {
          String name = json.currentName();
          if (json.nextToken() == JsonToken.START_OBJECT) readObject(json, name);
          else if (name.equals("table")) table = json.getText();
          else if (name.equals("op")) op = json.getText();
          else if (name.equals("changed")) {
            while (json.nextToken() != JsonToken.END_ARRAY) hasModeChanged |= json.getText().equals("mode");
          }
        }
      }
    }

    private void readObject(JsonParser json, String parent) throws IOException {
      while (json.nextToken() == JsonToken.FIELD_NAME) {
        String name = json.currentName();
        json.nextToken();
        switch (name) {
          case "mode" -> {
            if (parent.equals("before")) modeBefore = json.getText();
            else modeAfter = json.getText();
          }
          case "slot" -> slot = json.getIntValue();
          case "region" -> region = json.getText();
          case "kind" -> kind = json.getText();
          case "mass_kg" -> massKg = json.getText();
          default -> json.skipChildren();
        }
      }
    }

    boolean isSafeUpdate() {
      return table.equals("satellites") && op.equals("u") && modeAfter.equals("safe");
    }

    boolean hasEnteredSafeMode() {
      return isSafeUpdate() && hasModeChanged && !modeBefore.equals("safe");
    }

    boolean hasHeavyCargo() {
      return region.equals("polar-7") && kind != null && KINDS.contains(kind) && Double.parseDouble(massKg) >= 1250.5;
    }
  }
}
