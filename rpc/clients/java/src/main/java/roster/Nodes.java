package roster;

import com.google.gson.JsonParseException;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.security.KeyException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** HTTP client for the worker port. Threads may share it. */
public class Nodes {
  record Response(int status, Map<String, Object> result) {
    @Override
    public String toString() {
      return status + ": " + result.get("message");
    }
  }

  static final int TIMEOUT_MS = 3000, MAX_WAIT_MS = 25_000;
  private static final int HEARTBEAT_TOKEN_WAIT_MS = 100;

  volatile List<String> urls;
  private volatile int failures;
  final Authenticator authenticator;
  private final Map<String, Endpoint> endpoints = new ConcurrentHashMap<>();

  /** Each is "[https://]host[:9095]". Credentials come from the environment. */
  public Nodes(List<String> nodes) {
    this(nodes, new Credentials());
  }

  public Nodes(List<String> nodes, Credentials credentials) {
    if (nodes.isEmpty()) throw new IllegalArgumentException("at least one node is required");
    authenticator = new Authenticator(credentials);
    var scheme = authenticator.hasCredentials() ? "https://" : "http://";
    urls =
        nodes.stream()
            .map(node -> (node.contains("://") ? "" : scheme) + node.replaceAll("/+$", ""))
            .map(url -> url.matches(".*:\\d+") ? url : url + ":9095")
            .toList();
  }

  /** Tries the nodes for ten seconds, in addition to a long poll of waitMs. */
  Response request(String method, String path, Object body, int waitMs) {
    for (long deadline = Watchdog.now() + waitMs + 10_000; ; ) {
      var response = attempt(method, path, body, waitMs + TIMEOUT_MS);
      if (response.status != 503
          || Watchdog.now() > deadline
          || Thread.currentThread().isInterrupted()) return response;
    }
  }

  Response heartbeat(String path, Object body, int timeoutMs) {
    return exchange("PUT", path, body, timeoutMs, HEARTBEAT_TOKEN_WAIT_MS, "version", "valid_ms");
  }

  /**
   * Asks the first node. If that fails, the status is 503, and another node comes first. A success
   * without the required integer fields is not from Roster, and counts as a failure.
   */
  Response attempt(String method, String path, Object body, int timeoutMs, String... required) {
    return exchange(method, path, body, timeoutMs, TIMEOUT_MS, required);
  }

  private Response exchange(
      String method, String path, Object body, int timeoutMs, int tokenWaitMs, String... required) {
    var node = urls.get(0);
    var next = new LinkedHashSet<String>();
    var endpoint =
        endpoints.computeIfAbsent(node, it -> new Endpoint(it, authenticator, new Dialer()));
    Object failure;
    try {
      var authorization = authenticator.authorization(tokenWaitMs);
      var raw = endpoint.send(method, path, body, authorization, timeoutMs);
      int status = raw.status();
      var result = parse(raw, required);
      if (status != 307 && status < 500) {
        failures = 0;
        return new Response(status, result);
      }
      failure = new Response(status, result);
      // A port with TLS redirects plain requests to https.
      // Credentials go only where a node sends them, and never from https to http.
      if (status == 307 && result.containsKey("code")) {
        var to = raw.location().split("/v1/")[0];
        if (to.startsWith("https:") || node.startsWith("http:")) next.add(to);
      }
    } catch (KeyException error) {
      return new Response(401, Map.of("message", "unreadable credentials: " + error.getMessage()));
    } catch (Exception error) {
      if (error instanceof InterruptedException) Thread.currentThread().interrupt();
      failure = error;
    }
    endpoints.compute(node, (it, current) -> endpoint.equals(current) ? current.next() : current);
    next.addAll(urls);
    next.remove(node);
    next.add(node);
    urls = List.copyOf(next);
    Watchdog.park(Math.min(20L * failures++, 250));
    var message = "no leader at %s: %s".formatted(node, failure);
    if (failures % 100 == 10) System.getLogger("roster").log(Level.WARNING, message);
    return new Response(503, Map.of("message", message));
  }

  static String quote(String part) {
    return URLEncoder.encode(part, StandardCharsets.UTF_8).replace("+", "%20");
  }

  /** A proxy's error page is not JSON, and counts as a failure of that node. */
  private static Map<String, Object> parse(Endpoint.RawResponse raw, String... required)
      throws IOException {
    if (raw.status() == 200 && raw.text().isBlank()) {
      throw new IOException("status 200 without a body");
    }
    try {
      var result = Json.parse(raw.text());
      for (var field : required) {
        if (raw.status() < 300 && !(result.get(field) instanceof Long)) {
          throw new IOException("status " + raw.status() + " without " + field);
        }
      }
      return result;
    } catch (JsonParseException error) {
      throw new IOException("status " + raw.status() + " without a JSON body", error);
    }
  }
}
