import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The driver for Kafka's own consumers, with one thread for each. An exception ends its consumer. See protocol.ts. */
public final class JavaDriver extends Thread {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
  private static final Map<String, String> RESETS = Map.of("error", "none", "by_duration", "by_duration:PT5S");

  private final JsonNode options;
  /** While a join is slow, each poll that ends sends another FindCoordinator. So a slow consumer polls for longer. */
  private final Duration poll;
  private final Queue<JsonNode> seeks = new ConcurrentLinkedQueue<>();
  private volatile boolean isClosing;

  private JavaDriver(JsonNode options) {
    this.options = options;
    poll = Duration.ofMillis(Math.min(options.get("waitMs").asLong() / 3, 700));
  }

  public static void main(String[] arguments) throws Exception {
    Map<Integer, JavaDriver> consumers = new HashMap<>();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      JsonNode command = JSON.readTree(line);
      JavaDriver consumer = consumers.computeIfAbsent(command.get("id").asInt(), id -> new JavaDriver(command));
      switch (command.get("do").asText()) {
        case "open" -> consumer.start();
        case "seek" -> consumer.seeks.add(command);
        case "close" -> consumer.isClosing = true;
        default -> throw new IllegalArgumentException("unknown command " + line);
      }
    }
    System.exit(0);
  }

  @Override
  public void run() {
    try {
      if (option("protocol").equals("share")) share();
      else consume();
    } catch (RuntimeException failure) {
      report("error", failure + (failure.getCause() == null ? "" : ": " + failure.getCause()));
    }
    report("closed", true);
  }

  private void share() {
    try (var consumer = new KafkaShareConsumer<String, String>(commonSettings())) {
      consumer.subscribe(List.of(option("topic")));
      while (!isClosing) consumer.poll(poll).forEach(this::deliver);
      consumer.commitSync();
    }
  }

  private void consume() {
    Map<String, Object> settings = commonSettings();
    settings.put("group.protocol", option("protocol"));
    settings.put("isolation.level", option("isolation"));
    settings.put("auto.offset.reset", RESETS.getOrDefault(option("start"), option("start")));
    boolean commitsRecords = option("commits").equals("records");
    if (commitsRecords || options.has("output")) settings.put("enable.auto.commit", false);
    settings.put("auto.commit.interval.ms", option("commitMs"));
    if (option("protocol").equals("classic")) {
      settings.put("heartbeat.interval.ms", option("heartbeatMs"));
      settings.put("session.timeout.ms", option("sessionMs"));
    }
    try (var consumer = new KafkaConsumer<String, String>(settings);
        var producer = options.has("output") ? openProducer() : null) {
      List<TopicPartition> chosen = new ArrayList<>();
      options.path("assign").forEach(number -> chosen.add(partition(number)));
      if (chosen.isEmpty()) consumer.subscribe(List.of(option("topic")));
      else consumer.assign(chosen);
      List<Integer> assigned = List.of();
      while (!isClosing) {
        JsonNode seek = seeks.poll();
        if (seek != null) consumer.seek(partition(seek.get("partition")), seek.get("offset").asLong());
        var records = pollOnce(consumer);
        records.forEach(this::deliver);
        if (producer != null && !records.isEmpty()) transact(records, consumer, producer);
        else if (commitsRecords && !records.isEmpty()) commitAfter(records, consumer);
        List<Integer> now = consumer.assignment().stream().map(TopicPartition::partition).toList();
        if (!now.equals(assigned)) report("assigned", now);
        assigned = now;
      }
    }
  }

  /** With KIP-848, a poll throws if the session ends before the offsets are read, as on a busy machine. It then rejoins. */
  private ConsumerRecords<String, String> pollOnce(KafkaConsumer<String, String> consumer) {
    try {
      return consumer.poll(poll);
    } catch (UnknownMemberIdException refusal) {
      report("note", refusal.toString());
      return ConsumerRecords.empty();
    }
  }

  private static Map<TopicPartition, OffsetAndMetadata> offsetsAfter(ConsumerRecords<String, String> records) {
    Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
    for (var record : records) {
      offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
    }
    return offsets;
  }

  /** Only each partition's last offset is sent. If the group has moved on and refuses it, the records come again. */
  private void commitAfter(ConsumerRecords<String, String> records, KafkaConsumer<String, String> consumer) {
    try {
      consumer.commitSync(offsetsAfter(records));
    } catch (CommitFailedException | RebalanceInProgressException | UnknownMemberIdException refusal) {
      report("note", refusal.toString());
    }
  }

  private KafkaProducer<String, String> openProducer() {
    Map<String, Object> settings = commonSettings();
    settings.put("transactional.id", option("group") + "-" + UUID.randomUUID());
    // The transaction of a killed process holds up its group for this long.
    settings.put("transaction.timeout.ms", option("sessionMs"));
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    return producer;
  }

  /** If the group has moved on and refuses the offsets, the records are read again. */
  private void transact(
      ConsumerRecords<String, String> records,
      KafkaConsumer<String, String> consumer,
      KafkaProducer<String, String> producer) {
    producer.beginTransaction();
    try {
      for (var record : records) {
        String line = option("group") + " " + record.partition() + " " + record.offset();
        producer.send(new ProducerRecord<>(option("output"), line));
      }
      producer.sendOffsetsToTransaction(offsetsAfter(records), consumer.groupMetadata());
      producer.commitTransaction();
    } catch (CommitFailedException refusal) {
      report("note", refusal.toString());
      producer.abortTransaction();
      for (var partition : records.partitions()) consumer.seek(partition, records.records(partition).get(0).offset());
    }
  }

  private Map<String, Object> commonSettings() {
    Map<String, Object> settings = new HashMap<>();
    settings.put("bootstrap.servers", option("address"));
    settings.put("client.id", option("clientId"));
    if (options.has("group")) settings.put("group.id", option("group"));
    settings.put("key.deserializer", StringDeserializer.class);
    settings.put("value.deserializer", StringDeserializer.class);
    settings.put("fetch.max.wait.ms", option("waitMs"));
    settings.put("max.partition.fetch.bytes", option("partitionBytesMax"));
    settings.put("metadata.max.age.ms", option("metadataMs"));
    if (options.has("idleMs")) settings.put("connections.max.idle.ms", option("idleMs"));
    JsonNode login = options.get("login");
    if (login != null) {
      String mechanism = login.get("mechanism").asText();
      String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
      String entry = "org.apache.kafka.common.security.%s required username=%s password=%s;";
      settings.put("security.protocol", login.has("ca") ? "SASL_SSL" : "SASL_PLAINTEXT");
      if (login.has("ca")) {
        settings.put("ssl.truststore.type", "PEM");
        settings.put("ssl.truststore.location", login.get("ca").asText());
      }
      settings.put("sasl.mechanism", mechanism);
      settings.put("sasl.jaas.config", entry.formatted(module, login.get("username"), login.get("password")));
    }
    return settings;
  }

  private void deliver(ConsumerRecord<String, String> record) {
    ObjectNode shown = JSON.createObjectNode();
    shown.put("partition", record.partition()).put("offset", record.offset()).put("timestamp", record.timestamp());
    shown.put("key", record.key()).put("value", record.value());
    var headers = shown.putArray("headers");
    for (var header : record.headers()) {
      headers.addArray().add(header.key()).add(header.value() == null ? null : new String(header.value(), UTF_8));
    }
    report("record", shown);
  }

  private void report(String name, Object content) {
    OUT.println(JSON.valueToTree(Map.of("id", options.get("id"), name, content)).toString());
  }

  private TopicPartition partition(JsonNode number) {
    return new TopicPartition(option("topic"), number.asInt());
  }

  private String option(String name) {
    return options.get(name).asText();
  }
}
