import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** What the Java readers share. Their arguments are ADDRESS TOPICS GROUP [NAME=VALUE …]. See ../reader.ts. */
record Program(String address, List<String> topics, String group, Map<String, Object> settings) {
  static Program of(String[] arguments) {
    Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
    settings.putAll(security());
    Arrays.stream(arguments).skip(3).map(one -> one.split("=", 2)).forEach(pair -> settings.put(pair[0], pair[1]));
    return new Program(arguments[0], List.of(arguments[1].split(",")), arguments[2], settings);
  }

  /** The settings for the login and the TLS that the environment asks for. */
  static Map<String, String> security() {
    String mechanism = System.getenv("READER_MECHANISM");
    String ca = System.getenv("READER_CA");
    Map<String, String> settings = new HashMap<>();
    settings.put("security.protocol", (mechanism == null ? "" : "SASL_") + (ca == null ? "PLAINTEXT" : "SSL"));
    if (ca != null) settings.putAll(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", ca));
    if (mechanism != null) settings.putAll(Map.of("sasl.mechanism", mechanism, "sasl.jaas.config", login(mechanism)));
    return settings;
  }

  private static String login(String mechanism) {
    String module =
        switch (mechanism) {
          case "PLAIN" -> "plain.PlainLoginModule required username='%s' password='%s';";
          case "OAUTHBEARER" -> "oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub='%s';";
          default -> "scram.ScramLoginModule required username='%s' password='%s';";
        };
    return "org.apache.kafka.common.security."
        + module.formatted(System.getenv("READER_USER"), System.getenv("READER_SECRET"));
  }

  /** The settings of a consumer in the group. By default, it starts at the beginning. */
  Map<String, Object> consumerSettings() {
    Map<String, Object> all = new HashMap<>(settings);
    all.put("group.id", group);
    all.putIfAbsent("auto.offset.reset", "earliest");
    return all;
  }

  static void show(String topic, int partition, long offset, Object value) {
    System.out.println(topic + " " + partition + " " + offset + " " + value);
  }

  static void atEnd(Runnable stop) {
    Runtime.getRuntime().addShutdownHook(new Thread(stop));
  }
}
