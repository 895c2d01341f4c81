package roster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import roster.Request.Purpose;

/** The rule "address". The resource "hosts" has no name that ends in .test. */
class RememberedAddressTest {
  /** Records the methods of its requests, and gives all the same response. */
  private static final class FakeNode implements AutoCloseable {
    final List<String> methods = new CopyOnWriteArrayList<>();
    final CompletableFuture<Void> firstRequest = new CompletableFuture<>();
    final int port;
    volatile int status = Response.OK;
    volatile String location = "";

    private final HttpServer server;

    FakeNode(int port) throws IOException {
      server = HttpServer.create(new InetSocketAddress("127.0.0.1", port), 0);
      server.createContext("/", this::handle);
      server.start();
      this.port = server.getAddress().getPort();
    }

    String url(String host) {
      return "http://" + host + ":" + port;
    }

    void redirectTo(FakeNode leader) {
      status = Response.REDIRECT;
      location = leader.url("127.0.0.1") + "/v1/";
    }

    private void handle(HttpExchange exchange) throws IOException {
      try (exchange) {
        methods.add(exchange.getRequestMethod());
        firstRequest.complete(null);
        var body = "{\"error_code\":0}".getBytes(UTF_8);
        exchange.getResponseHeaders().set("Location", location);
        exchange.sendResponseHeaders(status, body.length);
        exchange.getResponseBody().write(body);
      }
    }

    @Override
    public void close() {
      server.stop(0);
    }
  }

  @AutoClose private final FakeNode first = new FakeNode(0);
  @AutoClose private final FakeNode second = new FakeNode(0);

  RememberedAddressTest() throws IOException {}

  /** Returns nodes that each have the last address 127.0.0.1. */
  private static Nodes remembering(String... urls) throws IOException {
    return remembering(InetAddress::getAllByName, urls);
  }

  private static Nodes remembering(Lookup.Resolver resolver, String... urls) throws IOException {
    var nodes = new Nodes(List.of(urls), new Authenticator(Map.of(), null), resolver);
    nodes.restore(String.join(" 127.0.0.1,", urls) + " 127.0.0.1");
    return nodes;
  }

  /** Returns a resolver that gives the address only well after the node has got a request. */
  private static Lookup.Resolver answeringAfter(FakeNode node, String address) {
    return host -> {
      node.firstRequest.join();
      Threads.pause(400);
      return InetAddress.getAllByName(address);
    };
  }

  private static int attempt(Nodes nodes, String method) {
    return nodes.attempt(method, "/v1/", null, 60_000).status();
  }

  @Test
  void changeUsesNeitherARememberedAddressNorItsConnection() throws IOException {
    var nodes = remembering(first.url("gone.test"));

    assertEquals(Response.OK, attempt(nodes, "GET"));
    assertEquals(Response.UNAVAILABLE, attempt(nodes, "POST"));
    assertEquals(List.of("GET"), first.methods);
  }

  @Test
  void changeThatCannotResolveLeavesTheNodeInUseFirst() throws IOException {
    var nodes = remembering(first.url("gone.test"), second.url("other.test"));

    assertEquals(Response.UNAVAILABLE, attempt(nodes, "POST"));
    assertEquals(Response.OK, attempt(nodes, "GET"));
    assertEquals(List.of("GET"), first.methods);
  }

  @Test
  void changeGoesToTheNextNodeWhoseAddressIsConfirmed() throws IOException {
    var nodes = remembering(first.url("gone.test"), second.url("127.0.0.1"));

    assertEquals(Response.OK, attempt(nodes, "POST"));
    assertEquals(Response.OK, attempt(nodes, "GET"));
    assertEquals(List.of("POST", "GET"), second.methods);
  }

  @Test
  void redirectFromARememberedAddressIsNotFollowed() throws IOException {
    var nodes = remembering(first.url("gone.test"));
    first.redirectTo(second);

    assertEquals(Response.UNAVAILABLE, attempt(nodes, "GET"));
    assertEquals(Response.UNAVAILABLE, attempt(nodes, "GET"));
    assertEquals(List.of(), second.methods);
  }

  @Test
  void rejectionOfAReadCountsOnceASlowLookupConfirmsTheAddress() throws IOException {
    var nodes = remembering(answeringAfter(first, "127.0.0.1"), first.url("slow.test"));
    first.status = Response.NOT_FOUND;

    assertEquals(Response.NOT_FOUND, attempt(nodes, "GET"));
  }

  @Test
  void rejectionOfAReadIsAFailureIfASlowLookupReturnsAnotherAddress() throws IOException {
    var nodes = remembering(answeringAfter(first, "127.0.0.2"), first.url("slow.test"));
    first.status = Response.NOT_FOUND;

    assertEquals(Response.UNAVAILABLE, attempt(nodes, "GET"));
  }

  @Test
  void silentLookupDelaysNoRenewalAndAReadOnlyUntilItsTimeout() throws IOException {
    var answer = new CompletableFuture<InetAddress[]>();
    var nodes = remembering(host -> answer.join(), first.url("silent.test"));
    first.status = Response.GONE;

    // A wait for this timeout would outlast the test's own.
    var renewal = nodes.heartbeat("/v1/", null, Purpose.RENEW, 3_600_000);
    assertEquals(Response.UNAVAILABLE, renewal.status());
    assertEquals(Response.UNAVAILABLE, nodes.attempt("GET", "/v1/", null, 500).status());
    answer.complete(new InetAddress[0]);
  }

  @Test
  void addressesOutlastAClose() throws IOException {
    var nodes = remembering(first.url("gone.test"));
    nodes.disconnect();

    assertEquals(Response.OK, attempt(nodes, "GET"));
  }

  @Test
  void targetOfARedirectIsOnlyRememberedAfterItHasFailed() throws IOException {
    var nodes = remembering(first.url("127.0.0.1"));
    first.redirectTo(second);
    attempt(nodes, "POST");
    second.status = Response.GONE;
    assertEquals(Response.GONE, attempt(nodes, "POST"));

    first.status = Response.UNAVAILABLE;
    second.status = Response.UNAVAILABLE;
    attempt(nodes, "GET");
    attempt(nodes, "GET");
    second.status = Response.GONE;

    assertEquals(Response.UNAVAILABLE, attempt(nodes, "GET"));
    assertEquals(List.of("POST", "GET", "GET"), second.methods);
  }

  @Test
  void targetOfARedirectIsNotDialedAgainForAChange() throws IOException {
    var nodes = remembering(first.url("127.0.0.1"));
    first.redirectTo(second);
    attempt(nodes, "POST");
    assertEquals(Response.OK, attempt(nodes, "POST"));

    second.close();
    first.status = Response.OK;
    try (var stranger = new FakeNode(second.port)) {
      assertTrue(nodes.request("POST", "/v1/", null, 0).isSuccess());
      assertEquals(List.of(), stranger.methods);
    }
  }
}
