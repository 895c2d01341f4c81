package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/** Saving and flushing positions. */
class ShardTest extends ServerFixture {
  @Test
  void flushedPositionOutlastsTheSession() throws Exception {
    var position =
        Position.of(7)
            .withText("page \"4\"\n\\u0041 \\/ $1 \u0001\u00e9")
            .withTimestamp(Instant.ofEpochMilli(1700));
    var starts = new LinkedBlockingQueue<Position>();
    start(
        worker(shard -> {
          var start = new Position(shard.offset(), shard.text(), shard.timestamp());
          shard.flush(); // Nothing is saved yet.
          shard.save(position);
          shard.reportLoad(1.5);
          shard.flush();
          starts.add(start);
          idle(shard);
        }));
    assertEquals(Position.of(0), starts.take());

    node.expire(client.owner(GROUP, ALICE).orElseThrow().memberId());
    assertEquals(position, starts.take());
  }

  @Test
  void flushOfAReleasedShardThrowsShardLost() throws Exception {
    var shard = acquireShard(client);
    assertTrue(client.deleteShards("bots", List.of("alice"), FOREVER));

    shard.save(1);
    assertThrows(ShardLostException.class, shard::flush);
  }

  @Test
  void rejectedOffsetFailsOneFlushAndDoesNotUndoAFinish() throws Exception {
    var started = new CompletableFuture<Shard>();
    var mayReturn = new CountDownLatch(1);
    start(
        worker(shard -> {
          started.complete(shard);
          mayReturn.await();
        }));
    var shard = started.get();
    try {
      shard.save(5);
      shard.flush();
      shard.finish();

      shard.save(4);
      assertThrows(OffsetRejectedException.class, shard::flush);
      assertFalse(shard.isMine());
      shard.save(6);
      shard.flush();
    } finally {
      mayReturn.countDown();
    }
  }

  @Test
  void invalidValueFailsOnlyItsCall() throws Exception {
    var shard = acquireShard(client);
    shard.save(1, "x".repeat(4096));

    for (var text : List.of("\0", "\ud83d", "\u00e9".repeat(2048) + "x")) {
      assertThrows(IllegalArgumentException.class, () -> shard.save(2, text));
    }
    assertThrows(IllegalArgumentException.class, () -> shard.save(-1));
    var tooLongWithTime = Position.of(2).withText("x".repeat(4092)).withTimestamp(Instant.EPOCH);
    assertThrows(IllegalArgumentException.class, () -> shard.save(tooLongWithTime));
    shard.reportTimeLag(FOREVER);
    shard.flush();
    assertEquals(1, shard.offset());
  }

  /** JSON escapes make these offsets 2.4 MB, which takes several heartbeats. */
  @Test
  void largeFinalOffsetsAllReachTheNextOwner() throws Exception {
    client.createShards("big", names(100));
    var starts = new LinkedBlockingQueue<Long>();
    Worker.Work savesAtHandover =
        shard -> {
          starts.add(shard.offset());
          idle(shard);
          shard.save(1, "\1".repeat(4096));
        };

    for (long expected : List.of(0L, 1L)) {
      var worker = start(worker(savesAtHandover).topics("big"));
      for (int i = 0; i < 100; i++) {
        assertEquals(expected, starts.take());
      }
      worker.close();
    }
  }
}
