package roster;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.ToNumberPolicy;
import java.util.Map;

/** Converts between JSON and maps. Integers become Long. */
final class Json {
  private static final Gson GSON =
      new GsonBuilder()
          .disableHtmlEscaping()
          .setObjectToNumberStrategy(ToNumberPolicy.LONG_OR_DOUBLE)
          .create();

  private Json() {}

  static String write(Object value) {
    return GSON.toJson(value);
  }

  static Map<String, Object> parse(String text) {
    return object(GSON.fromJson(text, Map.class));
  }

  /** An absent object counts as empty. */
  @SuppressWarnings("unchecked")
  static Map<String, Object> object(Object value) {
    return value == null ? Map.of() : (Map<String, Object>) value;
  }
}
