import java.io.IOException;
import org.openapitools.client.ApiClient;

/** What differs in the client for Java's own HTTP client and Jackson. */
final class Library {
  private static final ApiClient CLIENT = new ApiClient();

  static ApiClient connect(String address) {
    CLIENT.updateBaseUri(address);
    return CLIENT;
  }

  static <T> T read(String json, Class<T> type) throws IOException {
    return CLIENT.getObjectMapper().readValue(json, type);
  }

  static String write(Object value) throws IOException {
    return CLIENT.getObjectMapper().writeValueAsString(value);
  }
}
