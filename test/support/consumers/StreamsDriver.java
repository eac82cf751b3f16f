import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.AutoOffsetReset;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;

/** The driver for Kafka Streams. Each consumer is an application without state. Its only login is PLAIN. See protocol.ts. */
public final class StreamsDriver {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);

  private final JsonNode options;
  private final Set<Integer> assigned = ConcurrentHashMap.newKeySet();
  private final KafkaStreams streams;

  public static void main(String[] arguments) throws Exception {
    Map<Integer, StreamsDriver> applications = new HashMap<>();
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = lines.readLine(); line != null; line = lines.readLine()) {
      JsonNode command = JSON.readTree(line);
      StreamsDriver application = applications.computeIfAbsent(command.get("id").asInt(), id -> new StreamsDriver(command));
      switch (command.get("do").asText()) {
        case "open" -> new Thread(application.streams::start).start();
        case "close" -> new Thread(application::close).start();
        default -> throw new IllegalArgumentException("unknown command " + line);
      }
    }
    System.exit(0);
  }

  private StreamsDriver(JsonNode options) {
    this.options = options;
    var text = Serdes.String();
    Properties settings = settings();
    Consumed<String, String> consumed = Consumed.with(text, text);
    // With a policy in the topology, Streams seeks by itself. With one in the settings, its consumer does.
    if (option("start").equals("by_duration")) {
      consumed = consumed.withOffsetResetPolicy(AutoOffsetReset.byDuration(Duration.ofSeconds(5)));
    } else {
      settings.put("auto.offset.reset", option("start"));
    }
    StreamsBuilder builder = new StreamsBuilder();
    var lines = builder.stream(option("topic"), consumed).process(Reporter::new);
    if (options.has("output")) lines.to(option("output"), Produced.with(text, text));
    streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(
        failure -> {
          // On a busy machine, the session can end before the offsets are read.
          if (failure.getCause() instanceof UnknownMemberIdException) {
            report("note", failure.toString());
            return StreamThreadExceptionResponse.REPLACE_THREAD;
          }
          report("error", failure + (failure.getCause() == null ? "" : ": " + failure.getCause()));
          return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
  }

  private Properties settings() {
    Properties settings = new Properties();
    settings.put("bootstrap.servers", option("address"));
    settings.put("application.id", option("group"));
    settings.put("client.id", option("clientId"));
    settings.put("group.protocol", option("protocol"));
    settings.put("commit.interval.ms", option("commitMs"));
    settings.put("fetch.max.wait.ms", option("waitMs"));
    settings.put("poll.ms", Math.min(options.get("waitMs").asLong() / 3, 700));
    if (options.has("output")) settings.put("processing.guarantee", "exactly_once_v2");
    if (option("protocol").equals("classic")) {
      settings.put("heartbeat.interval.ms", option("heartbeatMs"));
      settings.put("session.timeout.ms", option("sessionMs"));
    }
    JsonNode login = options.get("login");
    if (login != null) {
      String entry = "org.apache.kafka.common.security.plain.PlainLoginModule required username=%s password=%s;";
      settings.put("security.protocol", "SASL_PLAINTEXT");
      settings.put("sasl.mechanism", "PLAIN");
      settings.put("sasl.jaas.config", entry.formatted(login.get("username"), login.get("password")));
    }
    return settings;
  }

  private void close() {
    streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    report("closed", true);
  }

  /** Each task has one, for one partition. */
  private final class Reporter extends ContextualProcessor<String, String, String, String> {
    private int partition;

    @Override
    public void init(ProcessorContext<String, String> context) {
      super.init(context);
      partition = context.taskId().partition();
      assigned.add(partition);
      report("assigned", assigned);
    }

    @Override
    public void process(Record<String, String> record) {
      long offset = context().recordMetadata().orElseThrow().offset();
      report("record", Map.of("partition", partition, "offset", offset, "value", record.value()));
      context().forward(record.withValue(option("group") + " " + partition + " " + offset));
    }

    @Override
    public void close() {
      assigned.remove(partition);
      report("assigned", assigned);
    }
  }

  private void report(String name, Object content) {
    OUT.println(JSON.valueToTree(Map.of("id", options.get("id"), name, content)).toString());
  }

  private String option(String name) {
    return options.get(name).asText();
  }
}
