package roster;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.security.KeyException;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.regex.Pattern;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.apache.hc.core5.http.HttpEntity;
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
import roster.Request.Purpose;

/**
 * The connections to one URL, until a request fails. They follow the rule "address" of
 * docs/reference/workers.md.
 */
final class Endpoint {
  /** It is unconfirmed if it comes from an address that is only remembered. */
  record RawResponse(
      int status, String location, String text, InetAddress address, boolean isUnconfirmed) {}

  /** A late answer of the connection's lookup can still confirm its address. */
  private record Connection(DefaultBHttpClientConnection http, InetAddress address, Lookup lookup) {
    void close() {
      http.close(CloseMode.IMMEDIATE);
    }
  }

  private static final int MAX_IDLE_CONNECTIONS = 4;
  private static final int LOOKUP_WAIT_MS = 200; // After this, the previous addresses are used.
  private static final Pattern NUMERIC_HOST = Pattern.compile(".*:.*|\\d+(\\.\\d+){3}");

  final String url;
  final Dialer dialer;

  /** A node has redirected here, and no connection has failed or been closed by its peer since. */
  volatile boolean isRedirectTarget;

  private final boolean isConfigured;
  private final boolean hasTls;
  private final Authenticator authenticator;
  private final Queue<Connection> idle = new ArrayBlockingQueue<>(MAX_IDLE_CONNECTIONS);
  private volatile boolean isClosed;

  Endpoint(String url, boolean isConfigured, Authenticator authenticator, Dialer dialer) {
    this.url = url;
    this.isConfigured = isConfigured;
    this.authenticator = authenticator;
    this.dialer = dialer;
    hasTls = !url.startsWith("http:");
  }

  /** Closes the idle connections, and keeps no further ones. The result keeps the addresses. */
  Endpoint reopen() {
    isClosed = true;
    for (var connection = idle.poll(); connection != null; connection = idle.poll()) {
      connection.close();
    }
    return new Endpoint(url, isConfigured, authenticator, dialer);
  }

  /** Looks the name up in the background. If that fails, the last answer stays. */
  void resolve() {
    try {
      var host = HttpHost.create(url).getHostName();
      if (!NUMERIC_HOST.matcher(host).matches()) {
        dialer.lookUp(host);
      }
    } catch (URISyntaxException | IllegalArgumentException ignored) {
      // A request to this node reports it.
    }
  }

  /**
   * Sends one request. The authorization may be null. UnknownHostException says that nothing was
   * sent, because no address is known that the request may use. If a connection fails, its address
   * goes last. That need not be the first one, since a lookup puts new addresses in front.
   */
  RawResponse send(Request request, String authorization, int timeoutMs)
      throws IOException, HttpException, KeyException, URISyntaxException, InterruptedException {
    long deadlineMs = Clock.nowMs() + timeoutMs;
    var host = HttpHost.create(url);
    var message = encode(request, host, authorization);
    var connection = takeIdle(request.purpose());
    if (connection == null) {
      connection = connect(host, request.purpose(), Math.min(timeoutMs, Nodes.TIMEOUT_MS));
    }
    boolean isKept = false;
    try {
      connection.http().setSocketTimeout(Timeout.ofMilliseconds(timeoutMs));
      var executor = new HttpRequestExecutor();
      var context = HttpCoreContext.create();
      var response = executor.execute(message, connection.http(), context);
      var text = readText(response.getEntity());
      var header = response.getFirstHeader("Location");
      var location = header == null ? "" : header.getValue();
      boolean isReusable = executor.keepAlive(message, response, connection.http(), context);
      if (isReusable && !isClosed) {
        isKept = idle.offer(connection);
      }
      // The response may have overtaken a lookup that is about to confirm the address.
      boolean needsConfirmation = !Response.isSuccess(response.getCode()) && !hasTls;
      if (needsConfirmation && request.purpose() == Purpose.READ_OR_LEAVE) {
        connection.lookup().awaitUntil(deadlineMs);
      }
      return new RawResponse(
          response.getCode(), location, text, connection.address(), isRemembered(connection));
    } catch (IOException | HttpException | RuntimeException error) {
      dialer.demote(List.of(connection.address()));
      throw error;
    } finally {
      if (!isKept) {
        connection.close();
      }
    }
  }

  private static BasicClassicHttpRequest encode(
      Request request, HttpHost host, String authorization) {
    var message = new BasicClassicHttpRequest(request.method(), host, request.path());
    message.setHeader("Host", host.toHostString());
    message.setHeader("Content-Type", "application/json");
    message.setHeader("User-Agent", "roster-java");
    if (authorization != null) {
      message.setHeader("Authorization", authorization);
    }
    var json = request.body() == null ? "" : Json.write(request.body());
    var content = json.getBytes(StandardCharsets.UTF_8);
    message.setHeader("Content-Length", content.length);
    message.setEntity(new ByteArrayEntity(content, null));
    return message;
  }

  /** It sets no limit, since a list of shards or owners grows with its topic. */
  private static String readText(HttpEntity entity) throws IOException, HttpException {
    if (entity == null) {
      return "";
    }
    return EntityUtils.toString(entity, StandardCharsets.UTF_8, Integer.MAX_VALUE);
  }

  /** With TLS no address is only remembered, since the certificate shows whose it is. */
  private boolean isRemembered(Connection connection) {
    return !hasTls && !connection.lookup().hasReturned(connection.address());
  }

  /** Returns null if no idle connection may be used. */
  private Connection takeIdle(Purpose purpose) throws IOException {
    for (var pooled = idle.poll(); pooled != null; pooled = idle.poll()) {
      if (pooled.http().isStale()) {
        isRedirectTarget = false; // The node may have gone, and another may have its address.
      } else if (purpose != Purpose.JOIN_OR_CHANGE || !isRemembered(pooled)) {
        return pooled;
      }
      pooled.close();
    }
    return null;
  }

  private Connection connect(HttpHost host, Purpose purpose, int timeoutMs)
      throws IOException, KeyException, InterruptedException {
    SSLSocketFactory tls = null;
    if (hasTls) {
      tls = authenticator.sockets();
    }
    // Only the URL of a redirect can lack a port.
    int defaultPort = hasTls ? 443 : 80;
    int port = host.getPort() >= 0 ? host.getPort() : defaultPort;
    var lookup = findAddresses(host.getHostName(), purpose, timeoutMs);
    var http = new DefaultBHttpClientConnection(Http1Config.DEFAULT);
    var socket = dial(port, timeoutMs);
    try {
      socket.setTcpNoDelay(true);
      socket.setSoTimeout(timeoutMs);
      if (hasTls) {
        http.bind(secure(tls, socket, host.getHostName()), socket);
      } else {
        http.bind(socket);
      }
      return new Connection(http, socket.getInetAddress(), lookup);
    } catch (IOException | RuntimeException error) {
      dialer.demote(List.of(socket.getInetAddress()));
      socket.close();
      throw error;
    }
  }

  private Socket dial(int port, int timeoutMs) throws IOException, InterruptedException {
    var first = dialer.addresses().getFirst();
    try {
      return dialer.dial(port, timeoutMs);
    } catch (IOException error) {
      dialer.demote(List.of(first)); // The name may have more addresses than one dial tries.
      throw error;
    }
  }

  private static SSLSocket secure(SSLSocketFactory tls, Socket socket, String host)
      throws IOException {
    var secured = (SSLSocket) tls.createSocket(socket, host, socket.getPort(), true);
    var parameters = secured.getSSLParameters();
    parameters.setEndpointIdentificationAlgorithm("HTTPS"); // Verifies the name.
    secured.setSSLParameters(parameters);
    secured.startHandshake();
    return secured;
  }

  /** Gives the dialer addresses for a new connection. Returns the lookup that may confirm them. */
  private Lookup findAddresses(String host, Purpose purpose, int timeoutMs)
      throws UnknownHostException, InterruptedException {
    boolean needsConfirmation = purpose == Purpose.JOIN_OR_CHANGE && !hasTls;
    if (NUMERIC_HOST.matcher(host).matches()) {
      boolean isConfirmed = isConfigured || isRedirectTarget;
      if (needsConfirmation && !isConfirmed) {
        throw new UnknownHostException("the address is only known from an earlier redirect");
      }
      var addresses = List.of(InetAddress.getByName(host));
      dialer.update(addresses);
      return Lookup.endedWith(isConfirmed ? addresses : List.of());
    }

    var lookup = dialer.lookUp(host);
    if (needsConfirmation) {
      lookup.awaitAnswer();
    } else if (dialer.addresses().isEmpty() && purpose != Purpose.RENEW) {
      lookup.await(timeoutMs);
    } else {
      lookup.await(LOOKUP_WAIT_MS);
    }
    if (dialer.addresses().isEmpty()) {
      throw lookup.toException();
    }
    return lookup;
  }
}
