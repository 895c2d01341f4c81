package roster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The rule "connect", with one name for all nodes. */
class FailedAddressTest {
  @ParameterizedTest
  @CsvSource({"http,", "https,", "http,HTTP/1.1 503 Unavailable"})
  void failedAddressGoesLastAlthoughALookupHasPutANewOneFirst(String scheme, String statusLine)
      throws Exception {
    try (var node = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      var url = scheme + "://roster.test:" + node.getLocalPort();
      Lookup.Resolver resolver = host -> new InetAddress[] {node.getInetAddress()};
      var nodes = new Nodes(List.of(url), new Authenticator(Map.of(), null), resolver);
      var response = CompletableFuture.supplyAsync(() -> nodes.attempt("GET", "/", null, 60_000));

      // The new address comes while the node holds the request, or the handshake of TLS.
      try (var connection = node.accept()) {
        connection.getInputStream().read();
        nodes.restore(url + " 127.0.0.1 127.0.0.2");
        if (statusLine != null) {
          var head = statusLine + "\r\nContent-Length: 2\r\n\r\n{}";
          connection.getOutputStream().write(head.getBytes(UTF_8));
        }
        connection.shutdownOutput();
        assertEquals(Response.UNAVAILABLE, response.get().status());
      }
      assertEquals(url + " 127.0.0.2 127.0.0.1", nodes.snapshot());
    }
  }
}
