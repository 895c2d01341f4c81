package roster;

import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.security.KeyException;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.apache.hc.core5.http.HttpException;
import org.apache.hc.core5.http.HttpHost;
import org.apache.hc.core5.http.config.Http1Config;
import org.apache.hc.core5.http.impl.io.DefaultBHttpClientConnection;
import org.apache.hc.core5.http.impl.io.HttpRequestExecutor;
import org.apache.hc.core5.http.io.entity.ByteArrayEntity;
import org.apache.hc.core5.http.io.entity.EntityUtils;
import org.apache.hc.core5.http.message.BasicClassicHttpRequest;
import org.apache.hc.core5.http.protocol.HttpCoreContext;
import org.apache.hc.core5.io.CloseMode;
import org.apache.hc.core5.util.Timeout;

/** The connections to one URL, until a request fails. */
final class Endpoint {
  record RawResponse(int status, String location, String text) {}

  private static final int MAX_IDLE_CONNECTIONS = 4;

  final String url;

  private final Authenticator authenticator;
  private final Dialer dialer;
  private final Queue<DefaultBHttpClientConnection> idle =
      new ArrayBlockingQueue<>(MAX_IDLE_CONNECTIONS);
  private volatile boolean isClosed;

  Endpoint(String url, Authenticator authenticator, Dialer dialer) {
    this.url = url;
    this.authenticator = authenticator;
    this.dialer = dialer;
  }

  /** Returns the endpoint to use after this one has failed. */
  Endpoint next() {
    close();
    dialer.demoteFirst();
    return new Endpoint(url, authenticator, dialer);
  }

  /** Closes the idle connections, and keeps no further ones. */
  void close() {
    isClosed = true;
    for (var connection = idle.poll(); connection != null; connection = idle.poll()) {
      connection.close(CloseMode.IMMEDIATE);
    }
  }

  /** Sends one request. The body and the authorization may be null. */
  RawResponse send(String method, String path, Object body, String authorization, int timeoutMs)
      throws IOException, HttpException, KeyException, URISyntaxException, InterruptedException {
    var host = HttpHost.create(url);
    var request = new BasicClassicHttpRequest(method, host, path);
    request.setHeader("Host", host.toHostString());
    request.setHeader("Content-Type", "application/json");
    request.setHeader("User-Agent", "roster-java");
    if (authorization != null) {
      request.setHeader("Authorization", authorization);
    }
    var json = body == null ? "" : Json.write(body);
    var content = json.getBytes(StandardCharsets.UTF_8);
    request.setHeader("Content-Length", content.length);
    request.setEntity(new ByteArrayEntity(content, null));

    var connection = connect(host, Math.min(timeoutMs, Nodes.TIMEOUT_MS));
    boolean isKept = false;
    try {
      connection.setSocketTimeout(Timeout.ofMilliseconds(timeoutMs));
      var executor = new HttpRequestExecutor();
      var context = HttpCoreContext.create();
      var response = executor.execute(request, connection, context);
      var entity = response.getEntity();
      var text = entity == null ? "" : EntityUtils.toString(entity, StandardCharsets.UTF_8);
      var location = response.getFirstHeader("Location");
      boolean isReusable = executor.keepAlive(request, response, connection, context);
      if (isReusable && !isClosed) {
        isKept = idle.offer(connection);
      }
      return new RawResponse(response.getCode(), location == null ? "" : location.getValue(), text);
    } finally {
      if (!isKept) {
        connection.close(CloseMode.IMMEDIATE);
      }
    }
  }

  private DefaultBHttpClientConnection connect(HttpHost host, int timeoutMs)
      throws IOException, KeyException, InterruptedException {
    for (var pooled = idle.poll(); pooled != null; pooled = idle.poll()) {
      if (!pooled.isStale()) {
        return pooled;
      }
      pooled.close(CloseMode.IMMEDIATE);
    }
    SSLSocketFactory tls = null;
    if (!url.startsWith("http:")) {
      tls = authenticator.sockets();
    }
    // Only the URL of a redirect can lack a port.
    int defaultPort = tls == null ? 80 : 443;
    int port = host.getPort() >= 0 ? host.getPort() : defaultPort;
    var connection = new DefaultBHttpClientConnection(Http1Config.DEFAULT);
    var socket = dialer.dial(host.getHostName(), port, timeoutMs);
    try {
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(timeoutMs);
      if (tls == null) {
        connection.bind(socket);
      } else {
        var secured = (SSLSocket) tls.createSocket(socket, host.getHostName(), port, true);
        var parameters = secured.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS"); // Verifies the name.
        secured.setSSLParameters(parameters);
        secured.startHandshake();
        connection.bind(secured, socket);
      }
      return connection;
    } catch (IOException | RuntimeException error) {
      socket.close();
      throw error;
    }
  }
}
