package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** No function of the application hangs in silence. */
class HungCallsTest extends ServerFixture {
  @AutoClose private final Transcript transcript = new Transcript();
  @AutoClose private FaultyProxy proxy;
  @AutoClose private Client proxied;
  private final CompletableFuture<Void> resumed = new CompletableFuture<>();

  @AfterEach
  void resume() {
    resumed.complete(null);
  }

  @Test
  void shardThatWaitsForPrepareIsStalled() throws Exception {
    checkStall("prepare");
  }

  @Test
  void shardThatWaitsForDiscardIsStalled() throws Exception {
    checkStall("discard");
  }

  private void checkStall(String call) throws IOException, InterruptedException {
    proxy = new FaultyProxy(node.workers(), transcript);
    proxied = Client.create(proxy.url());
    var prepared = new CountDownLatch(1);
    proxy.editsResponses =
        response -> {
          response.put("version", 0); // The node then responds at once, with the assignment.
          response.put("stall_threshold_ms", 1);
          if (prepared.getCount() > 0) {
            // The shard's offset is below this one, so the copy must be discarded first.
            response.put("prepare", Map.of(ALICE, Map.of("offset", 5)));
            response.put("shards", Map.of());
          }
        };
    var builder =
        worker(proxied, ServerFixture::idle)
            .prepare(_ -> {
              prepared.countDown();
              if ("prepare".equals(call)) {
                resumed.join();
                throw new IOException("told to stop");
              }
            })
            .discard(_ -> resumed.join());
    var worker = start(builder);
    await(() -> transcript.contains("(\"location\":\"" + call + "\".*){3}"));
    assertEquals(1, worker.status().stalledShardCount());

    proxy.editsResponses = _ -> {};
    worker.shutdown();
    await(() -> transcript.contains("until prepare or discard returns for " + ALICE));
    resume();
    worker.close();
    assertTrue(transcript.contains("stalled for more than"));
    assertFalse(transcript.contains("(stalled for more than.*){2}|could not prepare"));
  }

  @Test
  void hungSyncAndCallbackAreLogged() throws Exception {
    ShardLister<String, IOException> lister =
        () -> {
          resumed.join();
          return List.of("alice");
        };
    var builder =
        worker(ServerFixture::idle)
            .syncShards("bots", Duration.ofDays(1), lister)
            .onAssigned(_ -> resumed.join());
    long intervalMs = SlowCalls.warningIntervalMs;
    SlowCalls.warningIntervalMs = 50;
    try {
      var worker = start(builder);
      await(() -> transcript.contains("(the sync of bots has not returned.*){2}"));
      await(() -> transcript.contains("(the callback onAssigned has not returned.*){2}"));
      assertTrue(worker.status().toString().contains("has not returned"));
    } finally {
      SlowCalls.warningIntervalMs = intervalMs;
    }
  }
}
