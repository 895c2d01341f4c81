package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import roster.testing.FakeShard;

/** Reading a stream: its listing, cursors and the end of a shard. */
class StreamTest extends ServerFixture {

  @Test
  void cursorRaisesTheOffsetAndReplacesTheStartTime() throws Exception {
    var time = Instant.ofEpochMilli(1700);
    for (var shard : List.of(acquireShard(client), new FakeShard(ALICE))) {
      shard.save(Position.of(0).withTimestamp(time));
      assertEquals(Optional.empty(), shard.cursor());
      assertEquals(Optional.of(time), shard.startTimestamp());
      assertThrows(IllegalArgumentException.class, () -> shard.saveCursor(""));
      assertThrows(IllegalArgumentException.class, () -> shard.saveCursor("x".repeat(4097)));

      shard.saveCursor("x".repeat(4096));
      shard.saveCursor("b", time);
      shard.flush();
      assertEquals(2, shard.offset());
      assertEquals(Optional.of("b"), shard.cursor());
      assertEquals(Optional.of(time), shard.timestamp());
      assertEquals(Optional.empty(), shard.startTimestamp());
    }
  }

  @Test
  void concurrentCursorsEachRaiseTheOffset() throws Exception {
    var shard = acquireShard(client);
    Callable<Void> saveMany =
        () -> {
          for (int i = 0; i < 10_000; i++) {
            shard.saveCursor("a");
          }
          return null;
        };

    background.invokeAll(Collections.nCopies(4, saveMany));
    assertEquals(40_000, shard.offset());
  }

  @Test
  void rejectedFinishesCountAsConsecutiveFailures() throws Exception {
    try (var transcript = new Transcript();
        var proxy = new FaultyProxy(node.workers(), transcript);
        var proxied = Client.create(proxy.url())) {
      proxy.rejectsFinishOfAlice = true;
      var callsMs = new CopyOnWriteArrayList<Long>();
      Worker.Work finishes =
          shard -> {
            shard.finish();
            callsMs.add(Clock.nowMs());
          };
      var worker = start(worker(proxied, restartedPromptly(finishes)));
      await(() -> callsMs.size() >= 3);
      worker.close();

      assertTrue(callsMs.get(2) - callsMs.get(1) > 1900, "the back-off doubles");
      assertTrue(
          transcript.contains("OffsetRejectedException: the finish of bots/alice was rejected"));
      assertTrue(transcript.contains("\"count\":2"));
    }
  }

  @Test
  void listingIsSentWithoutItsAbsentParents() {
    syncTo(List.of(StreamShard.of("b", "a", null), StreamShard.of("a", "")));

    var shards = (List<?>) client.call("GET", "/v1/topics/orders/shards", null).get("shards");
    assertEquals(List.of(0L), Json.object(shards.get(1)).get("parents"));
  }

  @Test
  void cycleChangesNothing() {
    var listing = List.of(StreamShard.of("a", "b"), StreamShard.of("b", "a"), StreamShard.of("c"));

    assertThrows(RequestException.class, () -> syncTo(listing));
    assertEquals(List.of(), client.listShards("orders"));
  }

  @Test
  void workerReadsAChainInOrderAndKeepsNoFinishedShard() throws Exception {
    var started = new LinkedBlockingQueue<String>();
    var finished = new ConcurrentLinkedQueue<WeakReference<Object>>();
    Worker.Work reads =
        shard -> {
          finished.add(new WeakReference<>(shard));
          finished.add(new WeakReference<>(Thread.currentThread()));
          started.add(shard.name());
          shard.reportTimeLag(Duration.ZERO);
          shard.saveCursor("last");
          shard.finish();
        };
    start(worker(reads).topics("orders").syncStreamShards("orders", FOREVER, () -> chain(10)));

    for (var shard : chain(10)) {
      assertEquals(shard.name(), started.take());
    }
    await(() -> {
      System.gc();
      return finished.stream().allMatch(reference -> reference.refersTo(null));
    });
  }

  private SyncResult syncTo(List<StreamShard> listing) {
    return client.syncStreamShards("orders", () -> listing);
  }

  private static List<StreamShard> chain(int length) {
    return IntStream.range(0, length)
        .mapToObj(i -> StreamShard.of("s" + (i + 1), "s" + i))
        .toList();
  }
}
