package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import roster.testing.Throwaway;

/** Addresses, requests and watches. */
class ClientTest extends ServerFixture {
  @ParameterizedTest
  @CsvSource({
    "https://127.0.0.1/, https://127.0.0.1:9095",
    "https://[::1], https://[::1]:9095",
    "https://[::1]:1/, https://[::1]:1"
  })
  void portIs9095UnlessOneIsNamed(String address, String url) {
    // No node speaks TLS there, and the interrupt ends the call after one attempt.
    Thread.currentThread().interrupt();
    var error =
        assertThrows(UnavailableException.class, () -> Client.create(address).owner(GROUP, ALICE));

    assertTrue(Thread.interrupted());
    assertEquals("no leader at " + url, error.getMessage().split(": ")[1]);
  }

  @Test
  void callSendsAnyRequest() {
    client.call("POST", "/v1/topics/called/shards", Map.of("create", List.of("a", "b")));

    assertEquals(List.of("a", "b"), client.listShards("called"));
  }

  @Test
  void rejectionHasAStatusAndAName() {
    var error =
        assertThrows(RequestException.class, () -> client.createShards("bots", List.of("no name")));

    assertEquals(400, error.status());
    assertTrue(error.errorName().isPresent());
  }

  @Test
  void watchShowsAllOwnersAfterEachChange() throws Exception {
    client.createShards("bots", List.of("bob"));
    var worker = start(worker(ServerFixture::idle));
    await(() -> worker.shards().size() == 2);
    var owner = client.owner(GROUP, ALICE).orElseThrow();
    var views = watchInBackground(client);
    assertEquals(client.owner(GROUP, "bots/bob").orElseThrow(), views.take().get("bots/bob"));

    client.deleteShards("bots", List.of("bob"));
    await(() -> views.contains(Map.of(ALICE, owner)));
  }

  @Test
  void watchFollowsItsGroupToAClusterWithLowerVersions() throws Exception {
    joinByHand(client, "to:80");
    LinkedBlockingQueue<Map<String, Owner>> views;
    try (var newer = Throwaway.start()) {
      newer.client().createShards("bots", List.of("alice"));
      joinByHand(newer.client(), "from:80");
      views = watchInBackground(Client.create(newer.workers(), node.workers()));
      assertEquals(Optional.of("from:80"), views.take().get(ALICE).address());
    }

    assertEquals(Optional.of("to:80"), views.take().get(ALICE).address());
  }

  /** The resource "hosts" resolves localhost to 127.0.0.2, 127.0.0.3 and then the node. */
  @Test
  void watchMovesPastASilentAndALeaderlessAddress() throws Exception {
    int port = URI.create("//" + node.workers()).getPort();
    var wasAsked = new AtomicBoolean();
    var leaderless = HttpServer.create(new InetSocketAddress("127.0.0.3", port), 0);
    leaderless.createContext(
        "/",
        exchange -> {
          wasAsked.set(true);
          exchange.sendResponseHeaders(503, -1);
        });
    leaderless.start();

    try (var silent = new ServerSocket(port, 1, InetAddress.getByName("127.0.0.2"))) {
      Client.create("localhost:" + silent.getLocalPort()).watch(GROUP, owners -> false);
      assertTrue(wasAsked.get());
    } finally {
      leaderless.stop(0);
    }
  }

  private LinkedBlockingQueue<Map<String, Owner>> watchInBackground(Client watcher) {
    var views = new LinkedBlockingQueue<Map<String, Owner>>();
    background.submit(() -> {
      watcher.watch(GROUP, views::add);
      return null;
    });
    return views;
  }
}
