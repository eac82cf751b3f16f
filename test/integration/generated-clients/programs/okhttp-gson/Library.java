import org.openapitools.client.ApiClient;
import org.openapitools.client.JSON;

/** What differs in the client for OkHttp and Gson. */
final class Library {
  static ApiClient connect(String address) {
    return new ApiClient().setBasePath(address).setReadTimeout(0);
  }

  static <T> T read(String json, Class<T> type) {
    return JSON.getGson().fromJson(json, type);
  }

  static String write(Object value) {
    return JSON.serialize(value);
  }
}
