package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.ConnectException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Routing calls to the owners of shards. */
class RouterTest extends ServerFixture {
  private static final String REFUSING = "http://127.0.0.1:1";

  @AutoClose private final Router router = client.router(GROUP);

  @Test
  void keysAreHashedAsByKafka() throws IOException {
    var lines = Files.readAllLines(Path.of("../conformance/shard_for.csv"));
    for (var line : lines.subList(1, lines.size())) {
      var columns = line.split(",", -1);
      int count = Integer.parseInt(columns[0]);
      var partition = columns[1];
      var key = columns[2];
      assertEquals("t/" + partition, Router.shardFor("t", key, count));
    }
  }

  @Test
  void callWithoutAnOwnerTimesOut() {
    var error =
        assertThrows(
            NotOwnerException.class, () -> router.call(ALICE, Duration.ZERO, owner -> owner));

    assertTrue(error.getMessage().contains(ALICE));
  }

  @Test
  void onlyAWrongOwnerIsRetried() {
    joinByHand(client, "here:80");
    var calls = new AtomicInteger();
    Router.Sender<Void, IOException> sender =
        owner -> {
          if (calls.incrementAndGet() == 1) {
            throw new NotOwnerException();
          }
          throw new IOException("the response was lost");
        };

    assertThrows(IOException.class, () -> router.call(ALICE, FOREVER, sender));
    assertEquals(2, calls.get());
  }

  @Test
  void aRefusalAfterACrashIsNotRetried() throws IOException {
    joinByHand(client, "here:80");
    var port = new ServerSocket(0);
    var url = URI.create("http://127.0.0.1:" + port.getLocalPort()).toURL();
    Thread.startVirtualThread(() -> {
      try (var connection = port.accept();
          port) {
        connection.getInputStream().read(new byte[4096]);
      } catch (IOException error) {
        throw new IllegalStateException(error);
      }
    });
    var calls = new AtomicInteger();
    Router.Sender<Integer, IOException> sender =
        _ -> {
          assertEquals(1, calls.incrementAndGet(), "the call is repeated");
          var connection = (HttpURLConnection) url.openConnection();
          connection.setRequestMethod("POST");
          return connection.getResponseCode();
        };

    assertThrows(ConnectException.class, () -> router.call(ALICE, FOREVER, sender));
  }

  @Test
  void theDocumentedClientHasEachEffectOnce() throws Exception {
    joinByHand(client, "here:80");
    var effects = new CopyOnWriteArrayList<String>();
    var callee = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    callee.createContext(
        "/",
        exchange -> {
          try (exchange) {
            var path = exchange.getRequestURI().getPath();
            effects.add(path);
            if (!"/crash".equals(path)) {
              exchange.getResponseHeaders().set("Location", REFUSING);
              exchange.sendResponseHeaders("/redirect".equals(path) ? 303 : 200, -1);
            }
          }
        });
    callee.start();
    var url = "http://127.0.0.1:" + callee.getAddress().getPort();

    try (var http = HttpClient.newHttpClient()) {
      assertEquals(200, postAfterARefusal(http, url + "/"));
      assertEquals(303, postAfterARefusal(http, url + "/redirect"));
      assertThrows(IOException.class, () -> postAfterARefusal(http, url + "/crash"));
    } finally {
      callee.stop(0);
    }
    assertEquals(List.of("/", "/redirect", "/crash"), effects);
  }

  private int postAfterARefusal(HttpClient http, String url)
      throws IOException, InterruptedException {
    var targets = new ArrayDeque<>(List.of(REFUSING, url));
    Router.Sender<Integer, IOException> sender =
        _ -> {
          var request = HttpRequest.newBuilder(URI.create(targets.remove()));
          request.POST(BodyPublishers.noBody());
          try {
            return http.send(request.build(), BodyHandlers.discarding()).statusCode();
          } catch (ConnectException refusal) {
            throw new NotOwnerException("the owner is gone", refusal);
          }
        };
    return router.call(ALICE, FOREVER, sender);
  }

  @Test
  void workerAcceptsOnlyItsCurrentEpoch() throws Exception {
    var worker = start(worker(ServerFixture::idle));
    long ownerEpoch;
    try (var hold = router.call(ALICE, FOREVER, owner -> worker.hold(ALICE, owner.ownerEpoch()))) {
      ownerEpoch = hold.ownerEpoch();
    }

    assertThrows(NotOwnerException.class, () -> worker.hold(ALICE, ownerEpoch - 1));
    worker.shutdown();
    assertThrows(NotOwnerException.class, () -> worker.hold(ALICE, ownerEpoch));
  }

  @Test
  void closedRouterSendsNothing() throws Exception {
    joinByHand(client, "here:80");
    router.call(ALICE, FOREVER, owner -> owner);
    router.close();

    assertThrows(NotOwnerException.class, () -> router.call(ALICE, FOREVER, owner -> owner));
  }
}
