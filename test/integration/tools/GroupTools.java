import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Arrays;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.consumer.group.ConsumerGroupCommand;

/** Reads one command from each line, as a JSON array of words, and answers with what it printed, as a JSON string. */
public final class GroupTools {
  public static void main(String[] arguments) throws Exception {
    var json = new ObjectMapper();
    var commands = new BufferedReader(new InputStreamReader(System.in));
    PrintStream replies = System.out;
    Exit.setExitProcedure((code, message) -> {
      throw new IllegalStateException("The tool exits with " + code + ": " + message);
    });
    for (String line = commands.readLine(); line != null; line = commands.readLine()) {
      var printed = new ByteArrayOutputStream();
      System.setOut(new PrintStream(printed, true));
      System.setErr(System.out);
      try {
        run(json.readValue(line, String[].class));
      } catch (Exception failure) {
        failure.printStackTrace();
      }
      replies.println(json.writeValueAsString(printed.toString()));
    }
  }

  private static void run(String[] words) throws Exception {
    if (words[0].equals("admin-copy")) copy(words[1], words[2], words[3]);
    else ConsumerGroupCommand.main(Arrays.copyOfRange(words, 1, words.length));
  }

  /** Gives a group the offsets of another, with their metadata, and prints them as an export does. */
  private static void copy(String address, String from, String to) throws Exception {
    try (Admin admin = Admin.create(Map.of("bootstrap.servers", address))) {
      var offsets = admin.listConsumerGroupOffsets(from).partitionsToOffsetAndMetadata().get();
      offsets.forEach((at, commit) -> System.out.println(at.topic() + "," + at.partition() + "," + commit.offset()));
      admin.alterConsumerGroupOffsets(to, offsets).all().get();
    }
  }
}
