import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.connect.mirror.MirrorMaker;

/**
 * MirrorMaker 2, which copies each topic to source.TOPIC and prints nothing. In place of a group it takes the target's
 * address. It sets only what a cluster of one broker needs.
 */
public final class MirrorReader {
  public static void main(String[] arguments) throws Exception {
    Program program = Program.of(arguments);
    List<String> lines =
        new ArrayList<>(
            List.of(
                "clusters=source,target",
                "source.bootstrap.servers=" + program.address(),
                "target.bootstrap.servers=" + program.group(),
                "source->target.enabled=true",
                "source->target.topics=" + String.join(",", program.topics()),
                "replication.factor=1"));
    for (String topic : List.of("checkpoints.topic", "heartbeats.topic", "offset-syncs.topic")) {
      lines.add(topic + ".replication.factor=1");
    }
    for (String store : List.of("offset", "status", "config")) {
      lines.add(store + ".storage.replication.factor=1");
    }
    MirrorMaker.main(new String[] {Files.write(Files.createTempFile("mirror", ".properties"), lines).toString()});
  }
}
