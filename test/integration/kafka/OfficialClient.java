import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Kafka's own client as a child process, so that tests can ask it what they ask Winnow. Each line of its input is one
 * command as JSON, each line of its output the result: {"ok": …}, or {"error": …}. The commands and their members stand
 * in test/support/kafka/kafka-broker-client.ts. Keys, values and header values are text in UTF-8, or null.
 *
 * `java -cp 'JARS/*' OfficialClient.java HOST:PORT [NAME=VALUE …]`; the last ones are settings that every client gets.
 */
public final class OfficialClient {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final Duration POLL = Duration.ofMillis(200);

  private final Map<String, Object> settings = new HashMap<>();
  private final Admin admin;
  /** By their settings; one of a transaction also by its id. */
  private final Map<String, KafkaProducer<byte[], byte[]>> producers = new HashMap<>();
  private final Map<String, KafkaProducer<byte[], byte[]>> openTransactions = new HashMap<>();

  private OfficialClient(String[] arguments) {
    settings.put("bootstrap.servers", arguments[0]);
    for (int at = 1; at < arguments.length; at++) {
      String[] setting = arguments[at].split("=", 2);
      settings.put(setting[0], setting[1]);
    }
    admin = Admin.create(settings);
  }

  public static void main(String[] arguments) throws Exception {
    OfficialClient client = new OfficialClient(arguments);
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      Map<String, Object> reply = new HashMap<>();
      try {
        reply.put("ok", client.run(JSON.readTree(line)));
      } catch (Exception failure) {
        Throwable cause = failure.getCause() == null ? failure : failure.getCause();
        reply.put("error", cause.getClass().getSimpleName() + ": " + cause.getMessage());
      }
      System.out.write((JSON.writeValueAsString(reply) + "\n").getBytes("UTF-8"));
      System.out.flush();
    }
    System.exit(0);
  }

  private Object run(JsonNode command) throws Exception {
    return switch (command.get("do").asText()) {
      case "createTopic" -> createTopic(command);
      case "deleteTopic" -> admin.deleteTopics(List.of(topic(command))).all().get();
      case "grow" -> grow(topic(command), command.get("partitions").asInt());
      case "deleteRecords" -> deleteRecords(command);
      case "produce" -> produce(command);
      case "endTransaction" -> endTransaction(command);
      case "read" -> read(command);
      case "offsetForTime" -> offsetForTime(command);
      case "committed" -> committed(command.get("group").asText());
      case "commit" -> commit(command);
      case "shareLags" -> shareLags(command.get("group").asText());
      case "configureGroup" -> configure(ConfigResource.Type.GROUP, command.get("group").asText(), command);
      case "configureTopic" -> configure(ConfigResource.Type.TOPIC, topic(command), command);
      case "limitFetches" -> limitFetches(command.get("bytesPerSecond").asDouble());
      case "move" -> move(command);
      case "elect" -> admin.electLeaders(ElectionType.PREFERRED, Set.of(partition(command))).partitions().get().size();
      case "leaders" -> leaders(topic(command));
      case "inSync" -> inSync(topic(command));
      case "createUser" -> createUser(command.get("name").asText(), command.get("password").asText());
      default -> throw new IllegalArgumentException("unknown command " + command.get("do"));
    };
  }

  private String createTopic(JsonNode command) throws Exception {
    Map<String, String> configs = new HashMap<>();
    command.path("config").properties().forEach(one -> configs.put(one.getKey(), one.getValue().asText()));
    var partitions = Optional.of(command.path("partitions").asInt(1));
    NewTopic topic = new NewTopic(topic(command), partitions, Optional.empty()).configs(configs);
    var id = admin.createTopics(List.of(topic)).topicId(topic.name()).get();
    // The controller answers before the broker has heard of the topic.
    while (admin.listTopics().listings().get().stream().noneMatch(one -> one.topicId().equals(id))) {
      Thread.onSpinWait();
    }
    return id.toString();
  }

  private Object grow(String topic, int partitions) throws Exception {
    return admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(partitions))).all().get();
  }

  private long deleteRecords(JsonNode command) throws Exception {
    TopicPartition partition = partition(command);
    RecordsToDelete before = RecordsToDelete.beforeOffset(command.get("before").asLong());
    return admin.deleteRecords(Map.of(partition, before)).lowWatermarks().get(partition).get().lowWatermark();
  }

  private Map<Integer, Long> committed(String group) throws Exception {
    Map<Integer, Long> offsets = new HashMap<>();
    var found = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
    found.forEach((partition, commit) -> offsets.put(partition.partition(), commit.offset()));
    return offsets;
  }

  private Object commit(JsonNode command) throws Exception {
    var offsets = Map.of(partition(command), new OffsetAndMetadata(command.get("offset").asLong()));
    return admin.alterConsumerGroupOffsets(command.get("group").asText(), offsets).all().get();
  }

  private List<Long> shareLags(String group) throws Exception {
    var found = admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).all().get().get(group);
    return found.values().stream().map(info -> info == null ? -1 : info.lag().orElse(-1L)).toList();
  }

  private Object limitFetches(double bytesPerSecond) throws Exception {
    Map<String, String> everyClient = new HashMap<>();
    everyClient.put(ClientQuotaEntity.CLIENT_ID, null);
    var rate = List.of(new ClientQuotaAlteration.Op("consumer_byte_rate", bytesPerSecond));
    var change = new ClientQuotaAlteration(new ClientQuotaEntity(everyClient), rate);
    return admin.alterClientQuotas(List.of(change)).all().get();
  }

  private Object configure(ConfigResource.Type type, String name, JsonNode command) throws Exception {
    ConfigEntry entry = new ConfigEntry(command.get("name").asText(), command.get("value").asText());
    AlterConfigOp change = new AlterConfigOp(entry, AlterConfigOp.OpType.SET);
    return admin.incrementalAlterConfigs(Map.of(new ConfigResource(type, name), List.of(change))).all().get();
  }

  private Object move(JsonNode command) throws Exception {
    List<Integer> nodes = new ArrayList<>();
    command.get("nodes").forEach(node -> nodes.add(node.asInt()));
    var target = Optional.of(new NewPartitionReassignment(nodes));
    return admin.alterPartitionReassignments(Map.of(partition(command), target)).all().get();
  }

  private List<Integer> leaders(String topic) throws Exception {
    return partitionsOf(topic).stream().map(one -> one.leader() == null ? -1 : one.leader().id()).toList();
  }

  private List<List<Integer>> inSync(String topic) throws Exception {
    return partitionsOf(topic).stream().map(one -> one.isr().stream().map(Node::id).sorted().toList()).toList();
  }

  private List<TopicPartitionInfo> partitionsOf(String topic) throws Exception {
    return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic).partitions();
  }

  private Object createUser(String name, String password) throws Exception {
    for (ScramMechanism mechanism : List.of(ScramMechanism.SCRAM_SHA_256, ScramMechanism.SCRAM_SHA_512)) {
      ScramCredentialInfo info = new ScramCredentialInfo(mechanism, 4096);
      admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(name, info, password))).all().get();
    }
    return null;
  }

  /** Sends the records, waits until the broker has them all, and tells their offsets. */
  private List<Long> produce(JsonNode command) throws Exception {
    KafkaProducer<byte[], byte[]> producer = producer(command);
    TopicPartition partition = partition(command);
    List<Future<RecordMetadata>> sent = new ArrayList<>();
    for (JsonNode record : command.get("records")) {
      List<Header> headers = new ArrayList<>();
      for (JsonNode header : record.path("headers")) {
        headers.add(new RecordHeader(header.get(0).asText(), bytes(header.get(1))));
      }
      Long timestamp = record.has("timestamp") ? record.get("timestamp").asLong() : null;
      byte[] key = bytes(record.path("key"));
      byte[] value = bytes(record.path("value"));
      sent.add(
          producer.send(
              new ProducerRecord<>(partition.topic(), partition.partition(), timestamp, key, value, headers)));
    }
    producer.flush();
    List<Long> offsets = new ArrayList<>();
    for (Future<RecordMetadata> one : sent) offsets.add(one.get().offset());
    return offsets;
  }

  /** A producer with a transaction begins one where none is open. */
  private KafkaProducer<byte[], byte[]> producer(JsonNode command) {
    Map<String, Object> own = new HashMap<>(settings);
    command.path("config").properties().forEach(one -> own.put(one.getKey(), one.getValue().asText()));
    String transaction = command.path("transaction").asText("");
    if (!transaction.isEmpty()) own.put("transactional.id", transaction);
    KafkaProducer<byte[], byte[]> producer =
        producers.computeIfAbsent(
            own.toString(),
            ignored -> {
              ByteArraySerializer serializer = new ByteArraySerializer();
              KafkaProducer<byte[], byte[]> made = new KafkaProducer<>(own, serializer, serializer);
              if (!transaction.isEmpty()) made.initTransactions();
              return made;
            });
    if (!transaction.isEmpty() && openTransactions.putIfAbsent(transaction, producer) == null) {
      producer.beginTransaction();
    }
    return producer;
  }

  private Object endTransaction(JsonNode command) {
    KafkaProducer<byte[], byte[]> producer = openTransactions.remove(command.get("transaction").asText());
    if (command.get("commit").asBoolean()) producer.commitTransaction();
    else producer.abortTransaction();
    return null;
  }

  /** All records from `from`, or the start of the log, to the end that this isolation shows. */
  private Map<String, Object> read(JsonNode command) {
    TopicPartition partition = partition(command);
    List<TopicPartition> one = List.of(partition);
    try (KafkaConsumer<byte[], byte[]> consumer = consumer(command.path("committed").asBoolean(true))) {
      consumer.assign(one);
      long start = consumer.beginningOffsets(one).get(partition);
      long end = consumer.endOffsets(one).get(partition);
      consumer.seek(partition, command.path("from").asLong(start));
      List<Object> records = new ArrayList<>();
      while (consumer.position(partition) < end) {
        for (var record : consumer.poll(POLL)) {
          if (record.offset() >= end) continue;
          List<Object> headers = new ArrayList<>();
          for (Header header : record.headers()) headers.add(Arrays.asList(header.key(), text(header.value())));
          Map<String, Object> shown = new LinkedHashMap<>();
          shown.put("offset", record.offset());
          shown.put("timestamp", record.timestamp());
          shown.put("key", text(record.key()));
          shown.put("value", text(record.value()));
          shown.put("headers", headers);
          records.add(shown);
        }
      }
      return Map.of("start", start, "end", end, "records", records);
    }
  }

  private Long offsetForTime(JsonNode command) {
    TopicPartition partition = partition(command);
    try (KafkaConsumer<byte[], byte[]> consumer = consumer(false)) {
      var found = consumer.offsetsForTimes(Map.of(partition, command.get("time").asLong())).get(partition);
      return found == null ? null : found.offset();
    }
  }

  private KafkaConsumer<byte[], byte[]> consumer(boolean committed) {
    Map<String, Object> own = new HashMap<>(settings);
    own.put("isolation.level", committed ? "read_committed" : "read_uncommitted");
    // Closing waits for the last fetch, which finds nothing.
    own.put("fetch.max.wait.ms", 10);
    ByteArrayDeserializer deserializer = new ByteArrayDeserializer();
    return new KafkaConsumer<>(own, deserializer, deserializer);
  }

  private static String topic(JsonNode command) {
    return command.get("topic").asText();
  }

  private static TopicPartition partition(JsonNode command) {
    return new TopicPartition(topic(command), command.path("partition").asInt(0));
  }

  private static byte[] bytes(JsonNode text) throws Exception {
    return text.isMissingNode() || text.isNull() ? null : text.asText().getBytes("UTF-8");
  }

  private static String text(byte[] bytes) {
    return bytes == null ? null : new String(bytes, java.nio.charset.StandardCharsets.UTF_8);
  }
}
