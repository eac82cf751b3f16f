import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.apache.kafka.connect.cli.ConnectStandalone;
import org.apache.kafka.connect.connector.Task;
import org.apache.kafka.connect.file.FileStreamSinkConnector;
import org.apache.kafka.connect.file.FileStreamSinkTask;
import org.apache.kafka.connect.sink.SinkRecord;

/** A standalone Connect worker with the file sink, changed only in what it prints. Its group is connect-GROUP. */
public final class ConnectReader extends FileStreamSinkConnector {
  public static void main(String[] arguments) throws Exception {
    Program program = Program.of(arguments);
    Path folder = Files.createTempDirectory("connect");
    String text = "org.apache.kafka.connect.storage.StringConverter";
    List<String> worker =
        new ArrayList<>(
            List.of(
                "listeners=http://127.0.0.1:0",
                "key.converter=" + text,
                "value.converter=" + text,
                "offset.storage.file.filename=" + folder.resolve("offsets")));
    program.settings().forEach((name, value) -> worker.add(name + "=" + value));
    Program.security().forEach((name, value) -> worker.add("consumer." + name + "=" + value));
    String topics = String.join(",", program.topics());
    List<String> sink = List.of("name=" + program.group(), "connector.class=ConnectReader", "topics=" + topics);
    ConnectStandalone.main(
        new String[] {
          Files.write(folder.resolve("worker.properties"), worker).toString(),
          Files.write(folder.resolve("sink.properties"), sink).toString()
        });
  }

  @Override
  public Class<? extends Task> taskClass() {
    return Printer.class;
  }

  public static final class Printer extends FileStreamSinkTask {
    @Override
    public void put(Collection<SinkRecord> records) {
      for (var record : records) {
        Program.show(record.topic(), record.kafkaPartition(), record.kafkaOffset(), record.value());
      }
    }
  }
}
