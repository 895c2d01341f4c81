package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import java.io.IOException;
import java.util.Locale;
import java.util.Objects;

/**
 * Serves a worker's probes and metrics with the JDK's HTTP server.
 *
 * <pre>{@code
 * HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
 * server.createContext("/", new HealthHandler(worker));
 * server.start();
 * }</pre>
 *
 * <p>A path that ends in {@code /readyz} gets 200 if {@link Status#ready} is true, and otherwise
 * 503, with any {@link Status#unreadyReason} as its body. {@code /livez} does the same for {@link
 * Status#live}, without a body. {@code /metrics} gets the {@link #metricsText}. Other paths get
 * 404.
 */
public final class HealthHandler implements HttpHandler {
  /** The content type of {@link #metricsText}. */
  public static final String METRICS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

  private static final int NO_BODY = -1;

  private final Worker worker;

  /** Creates a handler for the worker, which need not be started yet. */
  public HealthHandler(Worker worker) {
    this.worker = Objects.requireNonNull(worker);
  }

  /** Returns the HTTP status for a request's path, for use with any other HTTP server. */
  public int statusCode(String path) {
    if (path.endsWith("/readyz")) {
      return worker.status().ready() ? Response.OK : Response.UNAVAILABLE;
    }
    if (path.endsWith("/livez")) {
      return worker.status().live() ? Response.OK : Response.UNAVAILABLE;
    }
    return isMetrics(path) ? Response.OK : Response.NOT_FOUND;
  }

  /**
   * Returns the worker's metrics in Prometheus's text format, for use with any other HTTP server.
   */
  public String metricsText() {
    var group = worker.group().replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
    var status = worker.status(); // All values are of the same moment.
    var text = new StringBuilder();
    for (var metric : worker.metrics()) {
      var type = metric.type().name().toLowerCase(Locale.ROOT);
      text.append("# HELP " + metric.name() + " " + metric.help() + "\n");
      text.append("# TYPE " + metric.name() + " " + type + "\n");
      text.append(metric.name() + "{group=\"" + group + "\"} " + metric.valueIn(status) + "\n");
    }
    return text.toString();
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      var path = exchange.getRequestURI().getPath();
      var body = bodyOf(path).getBytes(UTF_8);
      if (body.length == 0 || "HEAD".equals(exchange.getRequestMethod())) {
        exchange.sendResponseHeaders(statusCode(path), NO_BODY);
        return;
      }
      var type = isMetrics(path) ? METRICS_CONTENT_TYPE : "text/plain; charset=utf-8";
      exchange.getResponseHeaders().set("Content-Type", type);
      exchange.sendResponseHeaders(statusCode(path), body.length);
      exchange.getResponseBody().write(body);
    }
  }

  private String bodyOf(String path) {
    if (path.endsWith("/readyz")) {
      return worker.status().unreadyReason().map(reason -> reason + "\n").orElse("");
    }
    return isMetrics(path) ? metricsText() : "";
  }

  private static boolean isMetrics(String path) {
    return path.endsWith("/metrics");
  }
}
