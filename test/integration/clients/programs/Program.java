import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** What the Java readers share. Their arguments are ADDRESS TOPICS GROUP [NAME=VALUE …]. See ../reader.ts. */
record Program(String address, List<String> topics, String group, Map<String, Object> settings) {
  static Program of(String[] arguments) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
    Arrays.stream(arguments).skip(3).map(one -> one.split("=", 2)).forEach(pair -> settings.put(pair[0], pair[1]));
    return new Program(arguments[0], List.of(arguments[1].split(",")), arguments[2], settings);
  }

  /** The settings of a consumer in the group that starts at the beginning. */
  Map<String, Object> consumerSettings() {
    Map<String, Object> all = new HashMap<>(settings);
    all.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest"));
    return all;
  }

  static void show(String topic, int partition, long offset, Object value) {
    System.out.println(topic + " " + partition + " " + offset + " " + value);
  }

  static void atEnd(Runnable stop) {
    Runtime.getRuntime().addShutdownHook(new Thread(stop));
  }
}
