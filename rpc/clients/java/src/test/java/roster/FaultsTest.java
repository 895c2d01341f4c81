package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A worker whose work, network or token provider fails. */
class FaultsTest extends ServerFixture {
  @AutoClose private final Transcript transcript = new Transcript();
  @AutoClose private FaultyProxy proxy;
  @AutoClose private Client proxied;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.workers(), transcript);
    proxied = Client.create(proxy.url());
  }

  @Test
  void failureIsReportedWithItsCauseUntilTheWorkSucceeds() throws Exception {
    var calls = new AtomicInteger();
    Worker.Work failsOnce =
        shard -> {
          if (calls.incrementAndGet() == 1) {
            throw new IOException("outer", new IOException("bad\0\ud83d"));
          }
        };
    start(worker(proxied, restartedPromptly(failsOnce)));

    await(() -> transcript.contains("bad\\?\\?.*\"count\":0"));
  }

  @Test
  void wrappedShardLostIsNoFailure() throws Exception {
    var started = new CountDownLatch(1);
    Worker.Work losesShard =
        shard -> {
          started.countDown();
          idle(shard);
          throw new IOException(new CompletionException(new ShardLostException(shard.id())));
        };
    var worker = start(worker(proxied, losesShard));
    started.await();
    worker.close();

    assertFalse(transcript.contains("\"count\":|bots/alice failed"));
  }

  @Test
  void unloadFollowsTheOwnershipAndNoPause() throws Exception {
    var started = new LinkedBlockingQueue<Long>();
    var unloaded = new LinkedBlockingQueue<String>();
    Worker.Work work =
        shard -> {
          started.add(shard.ownerEpoch());
          flushOften(shard);
        };
    var builder = worker(proxied, work).onLeaseExpired(_ -> {});
    var worker = start(builder.unload((id, ownerEpoch) -> unloaded.add(id + " " + ownerEpoch)));
    long ownerEpoch = started.take();

    proxy.editsResponses = response -> response.put("valid_ms", 1);
    await(() -> !worker.status().healthy());
    proxy.editsResponses = _ -> {};
    assertEquals(ownerEpoch, started.take());
    assertTrue(unloaded.isEmpty());

    client.deleteShards("bots", List.of("alice"));
    assertEquals(ALICE + " " + ownerEpoch, unloaded.take());
  }

  @Test
  void workerOutlastsRejectedCredentialsAndABadGateway() throws Exception {
    var events = new LinkedBlockingQueue<String>();
    var leaderLost = new CountDownLatch(1);
    var worker =
        start(
            worker(proxied, ServerFixture::flushOften)
                .onAssigned(ids -> events.add("assigned " + ids))
                .onRevoked(ids -> events.add("revoked " + ids))
                .onLeaderLost(leaderLost::countDown));
    assertEquals("assigned [bots/alice]", events.take());
    assertTrue(worker.status().healthy());
    assertEquals(List.of(ALICE), worker.shards());

    proxy.status = 403;
    await(() -> worker.status().lastError().orElse(null) instanceof AuthorizationException);
    proxy.status = 502;
    leaderLost.await();
    proxy.status = FaultyProxy.FORWARD;
    worker.shutdown();
    worker.awaitTermination();

    assertEquals("revoked [bots/alice]", events.poll());
    assertTrue(transcript.contains("joined.*assigned.*lost the leader.*revoked"));
  }

  @Test
  void watchdogLeavesWithTheProvidersToken() throws Exception {
    var withToken = Client.builder().nodes(proxy.url()).token("x".repeat(10_000)).build();
    var worker = start(worker(withToken, ServerFixture::idle));
    await(() -> worker.status().healthy());
    worker.close();

    assertTrue(transcript.contains("restart_timeout_ms=0 Bearer x{10000} "));
  }

  @Test
  void onLeaseExpiredReplacesTheKill() throws Exception {
    var started = new CompletableFuture<Shard>();
    var expired = new CompletableFuture<List<String>>();
    var mayReturn = new CountDownLatch(1);
    Worker.Work hangs =
        shard -> {
          proxy.status = 503;
          started.complete(shard);
          mayReturn.await();
        };
    start(
        worker(proxied, hangs)
            .sessionTimeout(Duration.ofSeconds(2))
            .onLeaseExpired(expired::complete));

    assertEquals(List.of(ALICE), expired.get());
    Thread.sleep(300); // A watchdog would kill this JVM meanwhile.
    assertTrue(
        transcript.contains(
            "bots/alice has not stopped; another worker.*onLeaseExpiredReplacesTheKill"));
    var shard = started.get();
    shard.save(1);
    assertThrows(ShardLostException.class, shard::flush);

    proxy.status = FaultyProxy.FORWARD;
    mayReturn.countDown();
  }

  /** A new client for each request, since a client puts a node that has failed last. */
  private <T> T pastProxy(Function<Client, T> request) {
    try (var both = Client.create(proxy.url(), node.workers())) {
      return request.apply(both);
    }
  }

  @Test
  void proxysOwnSuccessIsNoResponse() throws InterruptedException {
    proxy.status = 200;
    try (var both = Client.create(proxy.url(), node.workers())) {
      both.createShards("bots", List.of("bob"));
    }
    pastProxy(both -> both.call("DELETE", "/v1/topics/bots/shards/alice", null));
    assertEquals(List.of("bob"), pastProxy(both -> both.listShards("bots")));

    start(worker(shard -> shard.sleep(FOREVER)));
    await(() -> client.owner(GROUP, "bots/bob").isPresent());
    assertTrue(pastProxy(both -> both.owner(GROUP, "bots/bob")).isPresent());
  }

  @Test
  void commitAfterRemovalOutlastsAnOutageAndAProxysEmptySuccess() throws Exception {
    proxy.markedCommitStatuses.addAll(List.of(410, 503, 200));
    var texts = new LinkedBlockingQueue<String>();
    start(
        worker(
            proxied,
            shard -> {
              texts.add(shard.text());
              shard.save(1, FaultyProxy.MARKED_TEXT);
              shard.flush();
            }));

    assertEquals("", texts.take());
    assertEquals(FaultyProxy.MARKED_TEXT, texts.take());
  }

  @Test
  void hungTokenProviderDelaysNoHeartbeatAndIsNotCalledAgain() throws Exception {
    var calls = new AtomicInteger();
    Callable<String> hangsAfterOneCall =
        () -> {
          if (calls.incrementAndGet() > 1) {
            Thread.sleep(Long.MAX_VALUE);
          }
          return "token";
        };
    var shard =
        acquireShard(Client.builder().nodes(proxy.url()).tokenProvider(hangsAfterOneCall).build());
    for (int offset = 1; offset <= 3; offset++) {
      shard.save(offset);
      shard.flush();
    }

    await(() -> calls.get() > 1);
    assertEquals(2, calls.get());
  }

  @Test
  void workThatDelaysAHandoverIsLogged() throws Exception {
    var started = new CountDownLatch(1);
    Worker.Work waitsForWarning =
        shard -> {
          started.countDown();
          await(() -> transcript.contains("bots/alice has not stopped; the handover waits"));
        };
    var worker = start(worker(waitsForWarning));
    started.await();

    worker.shutdown();
    worker.awaitTermination();
  }
}
