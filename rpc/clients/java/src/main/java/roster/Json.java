package roster;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** JSON, which the JDK lacks. Values are Map, List, String, Long, Double, Boolean and null. */
final class Json {
    // A string, a word or a bracket. Colons and commas tell nothing that the order does not.
    private static final Pattern TOKEN = Pattern.compile("\"([^\"\\\\]++|\\\\.)*+\"|[\\w.+-]+|[\\[\\]{}]");
    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:u(....)|(.))");
    private static final Pattern UNSAFE = Pattern.compile("[\\x00-\\x1f\"\\\\]");

    static String write(Object value) {
        if (value instanceof Map<?, ?> map) {
            return map.keySet().stream().map(key -> write(key) + ":" + write(map.get(key)))
                    .collect(joining(",", "{", "}"));
        } else if (value instanceof Collection<?> list) {
            return list.stream().map(Json::write).collect(joining(",", "[", "]"));
        } else if (value instanceof String text) {
            return '"' + UNSAFE.matcher(text)
                    .replaceAll(c -> "\\\\u%04x".formatted((int) c.group().charAt(0))) + '"';
        }
        return String.valueOf(value);
    }

    /** Throws a RuntimeException if the text is neither an object nor empty. */
    static Map<String, Object> parse(String text) {
        var tokens = TOKEN.matcher(text).results().map(MatchResult::group).iterator();
        return object(text.isEmpty() ? null : value(tokens.next(), tokens));
    }

    /** An object that is absent counts as empty. */
    @SuppressWarnings("unchecked")
    static Map<String, Object> object(Object value) {
        return value == null ? Map.of() : (Map<String, Object>) value;
    }

    private static Object value(String token, Iterator<String> rest) {
        if (token.equals("{")) {
            var map = new LinkedHashMap<String, Object>();
            for (String key = rest.next(); !key.equals("}"); key = rest.next()) {
                map.put((String) value(key, rest), value(rest.next(), rest));
            }
            return map;
        } else if (token.equals("[")) {
            var list = new ArrayList<>();
            for (String item = rest.next(); !item.equals("]"); item = rest.next()) {
                list.add(value(item, rest));
            }
            return list;
        } else if (token.startsWith("\"")) {
            return ESCAPE.matcher(token.substring(1, token.length() - 1)).replaceAll(Json::unescape);
        }
        return switch (token) {
            case "null" -> null;
            case "true", "false" -> Boolean.valueOf(token);
            default -> token.matches("-?\\d+") ? (Object) Long.valueOf(token) : Double.valueOf(token);
        };
    }

    private static String unescape(MatchResult escape) {
        char c = escape.group(1) != null ? (char) Integer.parseInt(escape.group(1), 16)
                : "\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(escape.group(2)));
        return Matcher.quoteReplacement(String.valueOf(c));
    }
}
