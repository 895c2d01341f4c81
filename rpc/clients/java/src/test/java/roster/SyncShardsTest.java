package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** Keeping a topic equal to a list. */
class SyncShardsTest extends ServerFixture {
  @Test
  void reportsAndLogsItsChanges() {
    client.syncShards("bots", () -> List.of("bob"));

    try (var transcript = new Transcript()) {
      var result = client.syncShards("bots", () -> List.of("alice", "eve", "no name"));
      assertEquals(
          new SyncResult(
              List.of("eve"), List.of("alice"), List.of("bob"), List.of(), List.of("no name")),
          result);
      assertTrue(
          transcript.contains("created shards of bots: eve.*relisted shards of bots: alice"));
      assertTrue(transcript.contains("unlisted shards of bots: bob.*WARNING.*\"no name\""));
    }
    assertEquals(List.of("alice", "eve"), client.listShards("bots"));
  }

  @Test
  void nameThatIsNullOrNotUnicodeIsOnlyInvalid() {
    var result = client.syncShards("bots", () -> Arrays.asList("eve", "a" + (char) 0xdce9, null));
    assertEquals(List.of("eve"), result.created());
    assertEquals(List.of("a?", ""), result.invalid());
  }

  @Test
  void workerDoesNotWarnBeforeItsFirstSync() throws InterruptedException {
    try (var transcript = new Transcript()) {
      ShardLister<String, InterruptedException> slow =
          () -> {
            await(() -> transcript.contains("first sync|WARNING"));
            return List.of("eve");
          };
      var builder = worker(ServerFixture::idle).topics("new");
      var worker = start(builder.syncShards("new", Duration.ofDays(1), slow));
      await(() -> worker.shards().equals(List.of("new/eve")));
      assertFalse(transcript.contains("WARNING"));
    }
  }

  @Test
  void outdatedListIsReadAgainAndUnlistsNothing() {
    var calls = new AtomicInteger();
    ShardLister<String, RuntimeException> overtakenOnce =
        () -> {
          if (calls.incrementAndGet() > 1) {
            return List.of("alice", "bob", "carol");
          }
          // Another member has read a newer list, and applies it first.
          client.createShards("bots", List.of("carol"));
          return List.of("alice", "bob");
        };

    var result = client.syncShards("bots", overtakenOnce);
    assertEquals(List.of("bob"), result.created());
    assertEquals(List.of(), result.unlisted());
    assertEquals(2, calls.get());
  }

  @Test
  void nameThatIsStillBeingDeletedIsLeftToALaterRound() {
    joinByHand(client, "never-releases:80");
    client.deleteShards("bots", List.of("alice"));

    var result = client.syncShards("bots", () -> List.of("alice", "bob"));
    assertEquals(List.of("alice"), result.deferred());
  }

  @Test
  void givesUpAfterRepeatedConflicts() {
    var calls = new AtomicInteger();
    ShardLister<String, RuntimeException> alwaysOvertaken =
        () -> {
          client.createShards("bots", List.of("other" + calls.incrementAndGet()));
          return List.of("bob");
        };

    assertThrows(SyncConflictException.class, () -> client.syncShards("bots", alwaysOvertaken));
    assertEquals(ShardSync.MAX_ATTEMPTS, calls.get());
    assertTrue(client.listShards("bots").contains("alice"));
  }

  @Test
  void errorOrEmptyListOrOnlyInvalidNamesChangeNothing() {
    ShardLister<String, IOException> failing =
        () -> {
          throw new IOException("the database is down");
        };

    assertThrows(IOException.class, () -> client.syncShards("bots", failing));
    assertThrows(RequestException.class, () -> client.syncShards("bots", List::of));
    assertThrows(RequestException.class, () -> client.syncShards("bots", () -> List.of("no name")));
    assertEquals(List.of("alice"), client.listShards("bots"));
  }

  @Test
  void workerRepeatsTheSyncDespiteErrorsUntilItIsClosed() throws Exception {
    var tenants = new ConcurrentLinkedQueue<String>();
    var syncThread = new CompletableFuture<Thread>();
    ShardLister<String, IOException> failsOnce =
        () -> {
          boolean isFirstCall = syncThread.complete(Thread.currentThread());
          if (isFirstCall) {
            throw new IOException("the database is down");
          }
          return List.copyOf(tenants);
        };
    tenants.add("a");
    var worker =
        start(
            worker(ServerFixture::idle)
                .topics("tenants")
                .syncShards("tenants", Duration.ofMillis(50), failsOnce));
    await(() -> worker.shards().equals(List.of("tenants/a")));

    tenants.add("b");
    tenants.remove("a");
    await(() -> worker.shards().equals(List.of("tenants/b")));

    worker.close();
    syncThread.get().join();
  }

  @Test
  void failedSyncIsRetriedBeforeTheInterval() throws InterruptedException {
    var lists = List.of(List.<String>of(), List.of("eve")).iterator();
    var builder = worker(ServerFixture::idle).topics("new");
    var worker = start(builder.syncShards("new", Duration.ofDays(1), lists::next));
    await(() -> worker.shards().equals(List.of("new/eve")));
  }
}
