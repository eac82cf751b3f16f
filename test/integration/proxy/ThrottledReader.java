import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Reads partition 0, and prints the offsets and the longest throttle time. Arguments: ADDRESS TOPIC COUNT. */
public class ThrottledReader {
  public static void main(String[] words) {
    Map<String, Object> settings = Map.of("bootstrap.servers", words[0], "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(new TopicPartition(words[1], 0)));
      var offsets = new ArrayList<Long>();
      long start = System.nanoTime();
      while (offsets.size() < Integer.parseInt(words[2]))
        for (var record : consumer.poll(Duration.ofSeconds(1))) offsets.add(record.offset());
      double seconds = (System.nanoTime() - start) / 1e9;
      for (var metric : consumer.metrics().values())
        if (metric.metricName().name().equals("fetch-throttle-time-max"))
          System.out.printf("{\"offsets\":%s,\"seconds\":%s,\"throttleMs\":%s}", offsets, seconds, metric.metricValue());
    }
  }
}
