import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import java.util.Properties;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.connector.kafka.source.reader.deserializer.KafkaRecordDeserializationSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** A Flink job with a KafkaSource, in a local cluster whose ports are on loopback. Its client ids start with GROUP-. */
public final class FlinkReader implements KafkaRecordDeserializationSchema<String> {
  private static final List<String> HOSTS =
      List.of(
          "rest.address",
          "rest.bind-address",
          "jobmanager.rpc.address",
          "jobmanager.bind-host",
          "taskmanager.host",
          "taskmanager.bind-host");

  public static void main(String[] arguments) throws Exception {
    Program program = Program.of(arguments);
    Configuration cluster = new Configuration();
    HOSTS.forEach(name -> cluster.setString(name, "127.0.0.1"));
    cluster.setString("rest.bind-port", "0");
    Properties security = new Properties();
    security.putAll(Program.security());
    boolean resumes = System.getenv("READER_OFFSET") != null;
    KafkaSource<String> source =
        KafkaSource.<String>builder()
            .setBootstrapServers(program.address())
            .setProperties(security)
            .setTopics(program.topics())
            .setGroupId(program.group())
            .setStartingOffsets(resumes ? OffsetsInitializer.committedOffsets() : OffsetsInitializer.earliest())
            .setDeserializer(new FlinkReader())
            .build();
    var job = StreamExecutionEnvironment.createLocalEnvironment(1, cluster);
    job.fromSource(source, WatermarkStrategy.noWatermarks(), "kafka").print();
    job.execute();
  }

  @Override
  public void deserialize(ConsumerRecord<byte[], byte[]> record, Collector<String> lines) {
    String value = new String(record.value(), UTF_8);
    lines.collect(record.topic() + " " + record.partition() + " " + record.offset() + " " + value);
  }

  @Override
  public TypeInformation<String> getProducedType() {
    return Types.STRING;
  }
}
