package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Routing calls to the owners of shards. */
class RouterTest extends ServerFixture {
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
  void onlyAFailureWhileConnectingIsRetried() {
    joinByHand(client, "here:80");
    var calls = new AtomicInteger();
    Router.Sender<Void, IOException> sender =
        _ -> {
          throw switch (calls.incrementAndGet()) {
            case 1 -> new ConnectException();
            case 2 -> new IOException(new NoRouteToHostException());
            default -> new SocketException("No route to host");
          };
        };

    assertThrows(IOException.class, () -> router.call(ALICE, FOREVER, sender));
    assertEquals(3, calls.get());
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
