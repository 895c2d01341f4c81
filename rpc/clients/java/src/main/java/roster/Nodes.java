package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonParseException;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.URLEncoder;
import java.security.KeyException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Sends requests to the worker ports of a cluster, and follows its leader. It is thread-safe. A
 * failure is returned as a response, with the status 503 if no leader was reached.
 */
final class Nodes {
  static final int TIMEOUT_MS = 3000;
  static final int MAX_WAIT_MS = 25_000; // of a long poll

  private static final int DEFAULT_PORT = 9095;
  private static final int RETRY_PERIOD_MS = 10_000;
  private static final int HEARTBEAT_TOKEN_WAIT_MS = 100;
  private static final long BACKOFF_STEP_MS = 20;
  private static final long MAX_BACKOFF_MS = 250;
  private static final int FIRST_LOGGED_FAILURE = 10; // An ordinary election causes fewer.
  private static final int FAILURES_PER_LOG = 100;

  final Authenticator authenticator;
  volatile List<String> urls; // the presumed leader first

  private final AtomicInteger consecutiveFailures = new AtomicInteger();
  private final Map<String, Endpoint> endpoints = new ConcurrentHashMap<>();

  Nodes(List<String> nodes, Authenticator authenticator) {
    this.authenticator = authenticator;
    urls = nodes.stream().map(this::toUrl).toList();
  }

  /** Escapes a segment of a path, or a value of a query. */
  static String quote(String part) {
    return URLEncoder.encode(part, UTF_8).replace("+", "%20");
  }

  /** Tries the nodes for ten seconds, in addition to a long poll of waitMs. See attempt(). */
  Response request(String method, String path, Object body, int waitMs, String... required) {
    long deadlineMs = Clock.nowMs() + waitMs + RETRY_PERIOD_MS;
    while (true) {
      var response = attempt(method, path, body, waitMs + TIMEOUT_MS, required);
      boolean mayRetry = Clock.nowMs() <= deadlineMs && !Threads.isInterrupted();
      if (response.status() != Response.UNAVAILABLE || !mayRetry) {
        return response;
      }
    }
  }

  /** Like attempt(), but a slow token provider cannot use up the lease. */
  Response heartbeat(String path, Object body, int timeoutMs) {
    return exchange("PUT", path, body, timeoutMs, HEARTBEAT_TOKEN_WAIT_MS, "version", "valid_ms");
  }

  /**
   * Asks the first node. If that fails, another node comes first. A success without the required
   * integer fields is not from Roster, and counts as a failure.
   */
  Response attempt(String method, String path, Object body, int timeoutMs, String... required) {
    return exchange(method, path, body, timeoutMs, TIMEOUT_MS, required);
  }

  /** Closes the idle connections now, and the others when their requests end. */
  void disconnect() {
    for (var url : endpoints.keySet()) {
      var endpoint = endpoints.remove(url);
      if (endpoint != null) {
        endpoint.close();
      }
    }
  }

  private String toUrl(String node) {
    var url = node.replaceAll("/+$", "");
    if (!url.contains("://")) {
      var scheme = authenticator.hasCredentials() ? "https://" : "http://";
      url = scheme + url;
    }
    boolean hasPort = url.matches(".*:\\d+");
    return hasPort ? url : url + ":" + DEFAULT_PORT;
  }

  private Response exchange(
      String method, String path, Object body, int timeoutMs, int tokenWaitMs, String... required) {
    var endpoint =
        endpoints.computeIfAbsent(
            urls.get(0), url -> new Endpoint(url, authenticator, new Dialer()));
    try {
      var authorization = authenticator.authorization(tokenWaitMs);
      var raw = endpoint.send(method, path, body, authorization, timeoutMs);
      var response = parse(method, raw, required);
      if (response.status() == Response.REDIRECT) {
        return failOver(endpoint, redirectTarget(endpoint.url, raw.location(), response), response);
      }
      if (response.status() >= Response.SERVER_ERROR) {
        return failOver(endpoint, Optional.empty(), response);
      }
      consecutiveFailures.set(0);
      return response;
    } catch (KeyException error) {
      return Response.failure(
          Response.UNAUTHORIZED, "unreadable credentials: " + error.getMessage());
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      return failOver(endpoint, Optional.empty(), error);
    } catch (Exception error) {
      return failOver(endpoint, Optional.empty(), error);
    }
  }

  /**
   * A follower redirects to the leader, and a port with TLS redirects plain requests to https.
   * Credentials go only where a node sends them, and never from https to http.
   */
  private static Optional<String> redirectTarget(String from, String location, Response response) {
    var target = location.split("/v1/")[0];
    boolean isFromRoster = response.body().containsKey("error_code");
    boolean keepsSecurity = target.startsWith("https:") || from.startsWith("http:");
    if (isFromRoster && keepsSecurity) {
      return Optional.of(target);
    }
    return Optional.empty();
  }

  /** Puts the leader first if it is known, and the failed node last. Then it backs off. */
  private Response failOver(Endpoint failed, Optional<String> leader, Object cause) {
    // Concurrent requests fail together, but only one of them may advance to the next address.
    endpoints.computeIfPresent(
        failed.url,
        (url, current) -> {
          if (failed.equals(current)) {
            return current.next();
          }
          return current;
        });
    var order = new LinkedHashSet<String>();
    leader.ifPresent(order::add);
    order.addAll(urls);
    order.remove(failed.url);
    order.add(failed.url);
    urls = List.copyOf(order);

    int failures = consecutiveFailures.incrementAndGet();
    Threads.pause(Math.min(BACKOFF_STEP_MS * (failures - 1), MAX_BACKOFF_MS));
    var message = "no leader at %s: %s".formatted(failed.url, cause);
    if (failures % FAILURES_PER_LOG == FIRST_LOGGED_FAILURE) {
      Log.write(Level.WARNING, message);
    }
    return Response.failure(Response.UNAVAILABLE, message);
  }

  /** A proxy's error page is not JSON, and counts as a failure of that node. */
  private static Response parse(String method, Endpoint.RawResponse raw, String... required)
      throws IOException {
    if (raw.status() == Response.OK && method.equals("DELETE")) {
      throw new IOException("status 200 to a DELETE"); // A node responds with 202 or 204.
    }
    if (raw.status() == Response.OK && raw.text().isBlank()) {
      throw new IOException("status 200 without a body");
    }
    try {
      var response = new Response(raw.status(), Json.parse(raw.text()));
      for (var field : required) {
        if (response.isSuccess() && !(response.body().get(field) instanceof Long)) {
          throw new IOException("status " + raw.status() + " without " + field);
        }
      }
      return response;
    } catch (JsonParseException error) {
      throw new IOException("status " + raw.status() + " without a JSON body", error);
    }
  }
}
