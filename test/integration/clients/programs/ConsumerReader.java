import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Kafka's own consumer. A topic that starts with ^ is a pattern, which the broker matches with KIP-848. */
public final class ConsumerReader {
  private static volatile boolean isEnding;

  public static void main(String[] arguments) {
    Program program = Program.of(arguments);
    CompletableFuture<Void> closed = new CompletableFuture<>();
    Program.atEnd(
        () -> {
          isEnding = true;
          closed.join();
        });
    StringDeserializer text = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(program.consumerSettings(), text, text)) {
      String first = program.topics().get(0);
      if (!first.startsWith("^")) consumer.subscribe(program.topics());
      else if (program.settings().containsKey("group.protocol")) consumer.subscribe(new SubscriptionPattern(first));
      else consumer.subscribe(Pattern.compile(first));
      while (!isEnding) {
        for (var record : consumer.poll(Duration.ofMillis(500))) {
          Program.show(record.topic(), record.partition(), record.offset(), record.value());
        }
      }
    } finally {
      closed.complete(null);
    }
  }
}
