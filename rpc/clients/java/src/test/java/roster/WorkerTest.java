package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/** A worker's options, life cycle and probes. */
class WorkerTest extends ServerFixture {
  @Test
  void builderRejectsMistakesAtOnce() {
    var builder = Worker.builder(client, GROUP);

    assertThrows(IllegalStateException.class, builder::build);
    assertThrows(IllegalArgumentException.class, builder::topics);
    assertThrows(IllegalArgumentException.class, () -> builder.capacity(-1));
    assertThrows(IllegalArgumentException.class, () -> builder.drainTimeout(Duration.ofMillis(-1)));
    assertThrows(
        IllegalArgumentException.class, () -> builder.syncShards("bots", Duration.ZERO, List::of));
  }

  @Test
  void startJoinsWithAllOptionsAndCloseLeaves() throws Exception {
    var worker =
        start(
            worker(ServerFixture::idle)
                .name("first")
                .address("here:80")
                .rack("east")
                .capacity(2)
                .startFrom(StartFrom.EARLIEST)
                .releaseTimeout(Duration.ofMinutes(2)));
    await(() -> worker.shards().contains(ALICE));
    var owner = client.owner(GROUP, ALICE).orElseThrow();
    assertEquals(Optional.of("first"), owner.name());
    assertEquals(Optional.of("here:80"), owner.address());
    assertThrows(IllegalStateException.class, worker::start);
    assertFalse(worker.awaitTermination(Duration.ZERO));

    worker.close();
    assertEquals(Status.State.STOPPED, worker.status().state());
    assertEquals(Optional.empty(), client.owner(GROUP, ALICE));
  }

  @Test
  void workerCanBeClosedBeforeOrDuringItsStart() throws Exception {
    var unstarted = worker(ServerFixture::idle).build();
    unstarted.close();
    assertThrows(IllegalStateException.class, unstarted::start);

    var starting = start(worker(ServerFixture::idle));
    starting.shutdown();
    starting.awaitTermination();
  }

  @Test
  void workAndCallbacksCanCloseTheirOwnWorker() throws Exception {
    var self = new CompletableFuture<Worker>();
    var builder = worker(shard -> self.get().close()).onRevoked(ids -> self.join().close());
    self.complete(start(builder));

    self.get().awaitTermination();
  }

  @Test
  void interruptOfRunClosesTheWorker() {
    var runner = Thread.currentThread();
    var worker =
        worker(
                shard -> {
                  runner.interrupt();
                  idle(shard);
                })
            .build();

    assertThrows(InterruptedException.class, worker::run);
    assertEquals(Status.State.STOPPED, worker.status().state());
  }

  @Test
  void rejectedSettingEndsTheWorker() {
    var reported = new CompletableFuture<RosterException>();
    var worker =
        worker(ServerFixture::idle)
            .sessionTimeout(Duration.ofMillis(1))
            .onFailure(reported::complete)
            .build();

    var error = assertThrows(RequestException.class, worker::run);
    assertTrue(error.getMessage().matches("400: [^{]*session.*"), error.getMessage());
    assertSame(error, reported.getNow(null));
  }

  @Test
  void workerWhoseNameIsTakenFailsItsLivenessProbe() throws Exception {
    var builder = worker(ServerFixture::flushOften).name("twin");
    var first = start(builder);
    await(() -> first.status().healthy());
    start(builder);

    assertThrows(NameTakenException.class, first::awaitTermination);
    assertEquals(Status.State.FAILED, first.status().state());
    assertEquals(503, new HealthHandler(first).statusCode("/livez"));
    assertEquals(503, new HealthHandler(first).statusCode("/readyz"));
  }

  @Test
  void workerIsLiveAtOnceAndReadyWhenItHasJoined() throws Exception {
    try (var worker = worker(ServerFixture::idle).build()) {
      var handler = new HealthHandler(worker);
      assertEquals(200, handler.statusCode("/livez"));
      assertEquals(503, handler.statusCode("/readyz"));
      assertEquals(404, handler.statusCode("/other"));

      worker.start();
      await(() -> handler.statusCode("/readyz") == 200);
    }
  }

  @Test
  void failingWorkIsRestartedAfterABackoff() throws Exception {
    assertRestartedAfterBackoff(shard -> {
      throw new IOException("a test");
    });
  }

  @Test
  void shardsAreReservedForTheNextWorkerOfAName() throws Exception {
    var builder = worker(ServerFixture::idle).name("first").restartTimeout(LONG_SESSION);
    var before = start(builder);
    await(() -> before.shards().contains(ALICE));
    before.close();

    assertEquals(Map.of(), joinByHand(client, "stranger:80").get("shards"));
    var after = start(builder);
    await(() -> after.shards().contains(ALICE));
  }

  @Test
  void slowShardDoesNotDelayTheReleaseOfAnother() throws Exception {
    client.createShards("bots", List.of("slow"));
    var started = new CountDownLatch(2);
    Worker.Work work =
        shard -> {
          started.countDown();
          idle(shard);
          if (shard.name().equals("slow")) {
            client.watch(GROUP, owners -> owners.containsKey(ALICE));
          }
        };
    var worker = start(worker(work).name("first").restartTimeout(Duration.ZERO));
    started.await();

    worker.shutdown();
    worker.awaitTermination();
  }

  @Test
  void drainWithoutADeadlineEndsWithASuccessor() throws Exception {
    var draining = start(worker(ServerFixture::idle).drainTimeout(FOREVER));
    await(() -> draining.shards().contains(ALICE));
    draining.shutdown();

    start(worker(ServerFixture::idle));
    draining.awaitTermination();
  }

  @Test
  void workerWithAnAddressOutlastsItsLastShardByASecond() throws Exception {
    for (var drainTimeout : List.of(Duration.ZERO, FOREVER)) {
      var stoppedAtNs = new CompletableFuture<Long>();
      var started = new CountDownLatch(1);
      Worker.Work work =
          shard -> {
            started.countDown();
            idle(shard);
            stoppedAtNs.complete(System.nanoTime());
          };
      var worker = start(worker(work).address("here:80").drainTimeout(drainTimeout));
      started.await();
      try (var successor = start(worker(ServerFixture::idle))) {
        worker.close();
        assertTrue(Duration.ofNanos(System.nanoTime() - stoppedAtNs.get()).toMillis() >= 1000);
        await(() -> successor.shards().contains(ALICE));
      }
    }
  }

  private void assertRestartedAfterBackoff(Worker.Work work) throws InterruptedException {
    var startsNs = new LinkedBlockingQueue<Long>();
    Worker.Work timed =
        shard -> {
          startsNs.add(System.nanoTime());
          work.run(shard);
        };
    start(worker(restartedPromptly(timed)));

    long firstNs = startsNs.take();
    long secondNs = startsNs.take();
    assertTrue(Duration.ofNanos(secondNs - firstNs).toMillis() > 900);
  }
}
