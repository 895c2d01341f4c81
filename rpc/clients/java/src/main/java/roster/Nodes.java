package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonParseException;
import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.InetAddress;
import java.net.URLEncoder;
import java.net.UnknownHostException;
import java.security.KeyException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import roster.Request.Purpose;

/**
 * Sends requests to the worker ports of a cluster, and follows its leader. It is thread-safe. A
 * failure is returned as a response, with the status 503 if no leader was reached.
 */
final class Nodes {
  static final int TIMEOUT_MS = 3000;
  static final int MAX_WAIT_MS = 25_000; // of a long poll

  private static final int DEFAULT_PORT = 9095;
  private static final int RETRY_PERIOD_MS = 10_000;
  private static final int RESOLVE_INTERVAL_MS = 30_000;
  private static final int HEARTBEAT_TOKEN_WAIT_MS = 100;
  private static final long BACKOFF_STEP_MS = 20;
  private static final long MAX_BACKOFF_MS = 250;
  private static final int FIRST_LOGGED_FAILURE = 10; // An ordinary election causes fewer.
  private static final int FAILURES_PER_LOG = 100;

  final Authenticator authenticator;
  final List<String> configuredUrls;

  private final Lookup.Resolver resolver;
  private volatile List<String> urls; // the presumed leader first
  private long resolveAtMs = Long.MIN_VALUE; // when the names are next looked up
  private final AtomicInteger consecutiveFailures = new AtomicInteger();
  private final Map<String, Endpoint> endpoints = new ConcurrentHashMap<>();

  Nodes(List<String> nodes, Authenticator authenticator) {
    this(nodes, authenticator, InetAddress::getAllByName);
  }

  Nodes(List<String> nodes, Authenticator authenticator, Lookup.Resolver resolver) {
    this.authenticator = authenticator;
    this.resolver = resolver;
    configuredUrls = nodes.stream().map(this::toUrl).toList();
    urls = configuredUrls;
  }

  /** Escapes a segment of a path, or a value of a query. */
  static String quote(String part) {
    return URLEncoder.encode(part, UTF_8).replace("+", "%20");
  }

  /**
   * Looks up all names in the background, so that a later failover needs no DNS. That is due at
   * first and then at intervals, since a node that is not in use may get a new address.
   */
  synchronized void resolveAllIfDue() {
    long nowMs = Clock.nowMs();
    if (nowMs < resolveAtMs) {
      return;
    }
    resolveAtMs = nowMs + RESOLVE_INTERVAL_MS;
    urls.forEach(url -> endpoint(url).resolve());
  }

  /** Returns the nodes in their order, with their last addresses: "URL ADDRESS ADDRESS,URL". */
  String snapshot() {
    var nodes = new StringJoiner(",");
    for (var url : urls) {
      var words = new StringJoiner(" ").add(url);
      endpoint(url).dialer.addresses().forEach(address -> words.add(address.getHostAddress()));
      nodes.add(words.toString());
    }
    return nodes.toString();
  }

  /** Takes over the snapshot() of another process. Its addresses are only remembered here. */
  void restore(String snapshot) throws UnknownHostException {
    var order = new ArrayList<String>();
    for (var node : snapshot.split(",")) {
      var words = node.split(" ");
      order.add(words[0]);
      var addresses = new ArrayList<InetAddress>();
      for (int i = 1; i < words.length; i++) {
        addresses.add(InetAddress.getByName(words[i])); // It is numeric, so this needs no DNS.
      }
      if (!addresses.isEmpty()) {
        endpoint(words[0]).dialer.update(addresses);
      }
    }
    urls = List.copyOf(order);
  }

  /** Tries the nodes for ten seconds, in addition to a long poll of waitMs. See attempt(). */
  Response request(String method, String path, Object body, int waitMs, String... required) {
    return retry(Request.of(method, path, body, required), waitMs);
  }

  /** Deletes a member. Like request(), but it may use a remembered address. */
  Response leave(String path) {
    return retry(new Request("DELETE", path, null, Purpose.READ_OR_LEAVE, List.of()), 0);
  }

  /** Like attempt(), but a slow token provider cannot use up the lease. */
  Response heartbeat(String path, Object body, Purpose purpose, int timeoutMs) {
    var request = new Request("PUT", path, body, purpose, List.of("version", "valid_ms"));
    return exchange(request, timeoutMs, HEARTBEAT_TOKEN_WAIT_MS);
  }

  /** Asks the first node. If that fails, another node comes first. See {@link Request}. */
  Response attempt(String method, String path, Object body, int timeoutMs, String... required) {
    return exchange(Request.of(method, path, body, required), timeoutMs, TIMEOUT_MS);
  }

  /** Closes the idle connections now, and the others when their requests end. */
  void disconnect() {
    endpoints.replaceAll((url, endpoint) -> endpoint.reopen());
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

  private Endpoint endpoint(String url) {
    return endpoints.computeIfAbsent(
        url,
        key ->
            new Endpoint(url, configuredUrls.contains(url), authenticator, new Dialer(resolver)));
  }

  private Response retry(Request request, int waitMs) {
    long deadlineMs = Clock.nowMs() + waitMs + RETRY_PERIOD_MS;
    while (true) {
      var response = exchange(request, waitMs + TIMEOUT_MS, TIMEOUT_MS);
      boolean mayRetry = Clock.nowMs() <= deadlineMs && !Threads.isInterrupted();
      if (response.status() != Response.UNAVAILABLE || !mayRetry) {
        return response;
      }
    }
  }

  /**
   * Asks the first node that has an address for the request. One without has not failed. Otherwise
   * a sync that retries during an outage of DNS would take the heartbeats away from a good node.
   */
  private Response exchange(Request request, int timeoutMs, int tokenWaitMs) {
    var order = urls;
    UnknownHostException firstError = null;
    for (var url : order) {
      try {
        var response = exchangeWith(endpoint(url), request, timeoutMs, tokenWaitMs);
        boolean hasSkippedNodes = firstError != null;
        if (hasSkippedNodes && response.isSuccess()) {
          prefer(url);
        }
        return response;
      } catch (UnknownHostException error) {
        if (firstError == null) {
          firstError = error;
        }
      }
    }
    return backOff(order.getFirst(), firstError);
  }

  private Response exchangeWith(Endpoint endpoint, Request request, int timeoutMs, int tokenWaitMs)
      throws UnknownHostException {
    try {
      var authorization = authenticator.authorization(tokenWaitMs);
      var raw = endpoint.send(request, authorization, timeoutMs);
      return interpret(endpoint, request, raw);
    } catch (UnknownHostException error) {
      throw error;
    } catch (KeyException error) {
      return Response.failure(
          Response.UNAUTHORIZED, "unreadable credentials: " + error.getMessage());
    } catch (InterruptedException error) {
      Thread.currentThread().interrupt();
      return failOver(endpoint, error);
    } catch (Exception error) {
      return failOver(endpoint, error);
    }
  }

  private Response interpret(Endpoint endpoint, Request request, Endpoint.RawResponse raw) {
    Response response;
    try {
      response = parse(request, raw);
    } catch (IOException error) {
      demote(endpoint, raw.address());
      return backOff(endpoint.url, error);
    }
    if (raw.isUnconfirmed() && !response.isSuccess()) {
      demote(endpoint, raw.address());
      return backOff(endpoint.url, response + " (at an address that no lookup has confirmed)");
    }
    if (response.status() == Response.REDIRECT) {
      demote(endpoint, raw.address());
      redirectTarget(endpoint.url, raw.location(), response)
          .filter(target -> !target.equals(endpoint.url))
          .ifPresent(this::followRedirect);
      return backOff(endpoint.url, response);
    }
    if (response.status() >= Response.SERVER_ERROR) {
      demote(endpoint, raw.address());
      return backOff(endpoint.url, response);
    }
    if (response.status() == Response.UNAUTHORIZED || response.status() == Response.MISDIRECTED) {
      // Only this node may have a wrong clock, or not know the name.
      demote(endpoint, raw.address());
    }
    consecutiveFailures.set(0);
    return response;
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

  private void followRedirect(String target) {
    endpoint(target).isRedirectTarget = true;
    prefer(target);
  }

  private Response failOver(Endpoint failed, Object cause) {
    demote(failed);
    return backOff(failed.url, cause);
  }

  private synchronized void prefer(String url) {
    var order = new LinkedHashSet<>(List.of(url));
    order.addAll(urls);
    urls = List.copyOf(order);
  }

  /** Puts the node last, and the address that has responded last among its addresses. */
  private void demote(Endpoint failed, InetAddress address) {
    failed.dialer.demote(List.of(address));
    demote(failed);
  }

  /** Puts the node last, and closes its idle connections. */
  private synchronized void demote(Endpoint failed) {
    // Concurrent requests fail together. A late one must not close the successor's connections.
    endpoints.computeIfPresent(
        failed.url,
        (url, current) -> {
          if (failed.equals(current)) {
            return current.reopen();
          }
          return current;
        });
    var order = new LinkedHashSet<>(urls);
    order.remove(failed.url);
    order.add(failed.url);
    urls = List.copyOf(order);
  }

  private Response backOff(String url, Object cause) {
    int failures = consecutiveFailures.incrementAndGet();
    Threads.pause(Math.min(BACKOFF_STEP_MS * (failures - 1), MAX_BACKOFF_MS));
    var message = "no leader at %s: %s".formatted(url, cause);
    if (failures % FAILURES_PER_LOG == FIRST_LOGGED_FAILURE) {
      LogQueue.SHARED.log(Level.WARNING, message, null);
    }
    return Response.failure(Response.UNAVAILABLE, message);
  }

  /** A proxy's error page is not JSON, and counts as a failure of that node. */
  private static Response parse(Request request, Endpoint.RawResponse raw) throws IOException {
    if (raw.status() == Response.OK && "DELETE".equals(request.method())) {
      throw new IOException("status 200 to a DELETE"); // A node responds with 202 or 204.
    }
    if (raw.status() == Response.OK && raw.text().isBlank()) {
      throw new IOException("status 200 without a body");
    }
    try {
      var response = new Response(raw.status(), Json.parse(raw.text()));
      for (var field : request.required()) {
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
