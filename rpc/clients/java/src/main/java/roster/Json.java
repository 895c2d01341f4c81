package roster;

import java.util.*;
import java.util.regex.*;
import java.util.stream.*;

/** JSON, which the JDK lacks. */
final class Json {
    // Colons and commas tell nothing that the order does not.
    private static final Pattern
            TOKEN = Pattern.compile("\"([^\"\\\\]++|\\\\.)*+\"|[\\w.+-]+|[\\[\\]{}]"),
            ESCAPE = Pattern.compile("\\\\u(....)|\\\\."),
            UNSAFE = Pattern.compile("[\\p{Cntrl}\"\\\\]");

    static String write(Object value) {
        if (value instanceof Map<?, ?> map) {
            return map.keySet().stream().map(key -> write(key) + ":" + write(map.get(key)))
                    .collect(Collectors.joining(",", "{", "}"));
        }
        if (value instanceof Collection<?> list) {
            return list.stream().map(Json::write).toList().toString();
        }
        if (value instanceof String text) {
            return '"' + UNSAFE.matcher(text)
                    .replaceAll(sign -> "\\\\u%04x".formatted(sign.group().codePointAt(0))) + '"';
        }
        return String.valueOf(value);
    }

    static Map<String, Object> parse(String text) {
        var tokens = TOKEN.matcher(text).results().map(MatchResult::group).iterator();
        return object(text.isEmpty() ? null : read(tokens.next(), tokens));
    }

    /** An absent object counts as empty. */
    @SuppressWarnings("unchecked")
    static Map<String, Object> object(Object value) {
        return value == null ? Map.of() : (Map<String, Object>) value;
    }

    private static Object read(String token, Iterator<String> rest) {
        return switch (token.charAt(0)) {
            case '{' -> {
                var map = new HashMap<>();
                while (!(token = rest.next()).equals("}")) {
                    map.put(read(token, rest), read(rest.next(), rest));
                }
                yield map;
            }
            case '[' -> Stream.generate(rest::next).takeWhile(item -> !item.equals("]"))
                    .map(item -> read(item, rest)).toList();
            case '"' -> ESCAPE.matcher(token.substring(1, token.length() - 1))
                    .replaceAll(escape -> Matcher.quoteReplacement(unescape(escape)));
            case 'n' -> null;
            case 't', 'f' -> Boolean.valueOf(token);
            default -> token.matches("-?\\d+") ? (Object) Long.valueOf(token)
                    : Double.valueOf(token);
        };
    }

    private static String unescape(MatchResult escape) {
        return escape.group(1) == null ? escape.group().replace("\\/", "/").translateEscapes()
                : Character.toString(Integer.parseInt(escape.group(1), 16));
    }
}
