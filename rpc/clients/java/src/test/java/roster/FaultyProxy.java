package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/** An HTTP proxy in front of a node, which records requests and can respond in the node's place. */
final class FaultyProxy implements AutoCloseable {
  static final int FORWARD = 0;
  static final String MARKED_TEXT = "marked";

  private static final Pattern LONG_POLL = Pattern.compile("\"wait_ms\":[1-9]");

  /** The status of all responses, or FORWARD. */
  volatile int status = FORWARD;

  /** The statuses for the next heartbeats that commit MARKED_TEXT. */
  final Queue<Integer> markedCommitStatuses = new ConcurrentLinkedQueue<>();

  /** Gives each finish of bots/alice a wrong owner epoch, so that the node rejects it. */
  volatile boolean rejectsFinishOfAlice;

  /** Changes each successful response to a heartbeat. */
  volatile Consumer<Map<String, Object>> editsResponses = response -> {};

  /** Runs before a heartbeat that may wait is forwarded. */
  volatile Runnable onLongPoll = () -> {};

  private final String node;
  private final Transcript transcript;
  private final HttpServer server;
  private final ExecutorService threads = Executors.newCachedThreadPool();

  FaultyProxy(String node, Transcript transcript) throws IOException {
    this.node = node;
    this.transcript = transcript;
    server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/", this::handle);
    server.setExecutor(threads);
    server.start();
  }

  String url() {
    return "http://127.0.0.1:" + server.getAddress().getPort();
  }

  /** Tells the worker that a millisecond of silence is a stall. */
  void hastenStalls() {
    editsResponses = response -> response.put("stall_threshold_ms", 1);
  }

  @Override
  public void close() {
    server.stop(0);
    threads.shutdownNow();
  }

  private void handle(HttpExchange exchange) throws IOException {
    var body = new String(exchange.getRequestBody().readAllBytes(), UTF_8);
    var authorization = exchange.getRequestHeaders().getFirst("Authorization");
    transcript.add(exchange.getRequestURI().getQuery() + " " + authorization + " " + body);

    if (rejectsFinishOfAlice) {
      body = body.replaceFirst("(?<=\"finished\":\\{\"bots/alice\":)\\d+", "1");
    }
    if (LONG_POLL.matcher(body).find()) {
      onLongPoll.run();
    }
    int chosen = status;
    if (body.contains(MARKED_TEXT)) {
      chosen = Objects.requireNonNullElse(markedCommitStatuses.poll(), chosen);
    }
    switch (chosen) {
      case FORWARD -> forward(exchange, body);
      case HttpURLConnection.HTTP_BAD_GATEWAY ->
          respond(exchange, chosen, "<html>".getBytes(UTF_8));
      default -> respond(exchange, chosen, "{}".getBytes(UTF_8));
    }
  }

  private void forward(HttpExchange exchange, String body) throws IOException {
    var url = URI.create("http://" + node + exchange.getRequestURI()).toURL();
    var upstream = (HttpURLConnection) url.openConnection();
    upstream.setRequestMethod(exchange.getRequestMethod());
    upstream.setRequestProperty("Content-Type", "application/json");
    if (!body.isEmpty()) {
      upstream.setDoOutput(true);
      upstream.getOutputStream().write(body.getBytes(UTF_8));
    }
    int code = upstream.getResponseCode();
    var content = code < 400 ? upstream.getInputStream() : upstream.getErrorStream();
    var text = new String(content.readAllBytes(), UTF_8);
    if (text.contains("valid_ms")) {
      var response = new HashMap<>(Json.parse(text));
      editsResponses.accept(response);
      text = Json.write(response);
    }
    respond(exchange, code, text.getBytes(UTF_8));
  }

  private static void respond(HttpExchange exchange, int code, byte[] content) throws IOException {
    try (exchange) {
      if (content.length == 0) {
        exchange.sendResponseHeaders(code, -1);
      } else {
        exchange.sendResponseHeaders(code, content.length);
        exchange.getResponseBody().write(content);
      }
    }
  }
}
