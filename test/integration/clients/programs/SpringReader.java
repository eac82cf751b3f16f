import org.apache.kafka.common.serialization.StringDeserializer;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.listener.ConcurrentMessageListenerContainer;
import org.springframework.kafka.listener.ContainerProperties;
import org.springframework.kafka.listener.MessageListener;

/** Spring's listener container, which is what runs a method with @KafkaListener. */
public final class SpringReader {
  /** A class for the JSON deserializer. */
  public record Order(String id, String email) {}

  public static void main(String[] arguments) {
    Program program = Program.of(arguments);
    var settings = program.consumerSettings();
    settings.putIfAbsent("key.deserializer", StringDeserializer.class);
    settings.putIfAbsent("value.deserializer", StringDeserializer.class);
    MessageListener<Object, Object> listener =
        record -> Program.show(record.topic(), record.partition(), record.offset(), record.value());
    ContainerProperties properties = new ContainerProperties(program.topics().toArray(String[]::new));
    properties.setMessageListener(listener);
    var consumers = new DefaultKafkaConsumerFactory<>(settings);
    var container = new ConcurrentMessageListenerContainer<>(consumers, properties);
    Program.atEnd(container::stop);
    container.start();
  }
}
