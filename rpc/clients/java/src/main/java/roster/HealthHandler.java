package roster;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpHandler;
import java.io.IOException;
import java.util.Objects;

/**
 * Serves a worker's probes with the JDK's HTTP server.
 *
 * <pre>{@code
 * HttpServer server = HttpServer.create(new InetSocketAddress(8080), 0);
 * server.createContext("/", new HealthHandler(worker));
 * server.start();
 * }</pre>
 *
 * <p>A path that ends in {@code /readyz} gets 200 if {@link Status#ready} is true, and otherwise
 * 503. {@code /livez} does the same for {@link Status#live}. Other paths get 404.
 */
public final class HealthHandler implements HttpHandler {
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
    return Response.NOT_FOUND;
  }

  @Override
  public void handle(HttpExchange exchange) throws IOException {
    try (exchange) {
      exchange.sendResponseHeaders(statusCode(exchange.getRequestURI().getPath()), NO_BODY);
    }
  }
}
