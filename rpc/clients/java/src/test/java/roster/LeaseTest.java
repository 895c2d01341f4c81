package roster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A new lease covers only the shards and owner epochs that its response names. */
class LeaseTest extends ServerFixture {
  private static final Duration SHORT_SESSION = Duration.ofSeconds(4);

  @AutoClose private final Transcript transcript = new Transcript();
  @AutoClose private FaultyProxy proxy;
  @AutoClose private Client proxied;

  /** Runs in a JVM of its own, which is to be killed. Arguments: PROXY NODE */
  static final class TwoWorkers {
    private TwoWorkers() {}

    public static void main(String[] args) throws InterruptedException {
      var cutOff = workerWithoutWork(Client.create(args[0])).sessionTimeout(SHORT_SESSION).build();
      var healthy = Worker.builder(Client.create(args[1]), "other").topics("bots").build();
      cutOff.start();
      healthy.start();
      // The deadline stays the same, while the shard that it stands for changes.
      var alice = awaitHold(cutOff, ALICE);
      awaitHold(cutOff, "bots/bob");
      alice.close();
      System.out.println("holding");
      while (true) {
        awaitHold(healthy, ALICE).close();
        Thread.sleep(10);
      }
    }
  }

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.workers(), transcript);
    proxied = Client.create(proxy.url());
  }

  @Test
  void workOfAnOlderEpochExpiresWhileTheWorkerGetsNewLeases() throws Exception {
    var epochs = new LinkedBlockingQueue<Long>();
    var expired = new LinkedBlockingQueue<List<String>>();
    var mayReturn = new CountDownLatch(1);
    Worker.Work hangs =
        shard -> {
          epochs.add(shard.ownerEpoch());
          mayReturn.await();
        };
    start(worker(proxied, hangs).sessionTimeout(SHORT_SESSION).onLeaseExpired(expired::add));
    try {
      long newEpoch = epochs.take() + 1;
      var assignment = Map.of(ALICE, Map.of("owner_epoch", newEpoch));
      proxy.editsResponses = response -> response.put("shards", assignment);

      assertEquals(List.of(ALICE), expired.take());
      assertTrue(epochs.isEmpty(), "the new work waits for the old");
      mayReturn.countDown();
      assertEquals(newEpoch, epochs.take());
    } finally {
      proxy.editsResponses = response -> {};
      mayReturn.countDown();
    }
  }

  @Test
  void shardThatIsNoLongerCoveredStopsItsWorkAndHoldsAtOnce() throws Exception {
    var started = new LinkedBlockingQueue<Shard>();
    Worker.Work serves =
        shard -> {
          started.add(shard);
          idle(shard);
        };
    var worker = start(worker(proxied, serves));
    var work = started.take();
    try (var hold = worker.hold(ALICE)) {
      proxy.editsResponses = response -> response.put("shards", Map.of());
      hold.flush();

      assertFalse(work.sleep(FOREVER));
      assertFalse(hold.sleep(FOREVER));
      assertTrue(worker.status().leaseValid());
    }
  }

  @Test
  void anotherWorkerOfTheProcessDoesNotPostponeTheKill() throws Exception {
    client.createShards("bots", List.of("bob"));
    var java = System.getProperty("java.home") + "/bin/java";
    var classPath = System.getProperty("java.class.path");
    var main = TwoWorkers.class.getName();
    var command = List.of(java, "-cp", classPath, main, proxy.url(), node.workers());
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    try {
      awaitLine(process, "holding");
      proxy.status = 503;

      var line = awaitLine(process, "killed the worker");
      assertTrue(line.contains("during work on bots/bob. "), line);
      assertTrue(line.contains("debugger") && line.contains("sessionTimeout"), line);
      assertEquals(128 + 9, process.waitFor());
    } finally {
      process.destroyForcibly();
    }
  }

  /** It reads in the background, so that the test's timeout can end the wait. */
  private String awaitLine(Process process, String text) throws Exception {
    var matches = process.inputReader(UTF_8).lines().filter(line -> line.contains(text));
    return background.submit(() -> matches.findFirst().orElseThrow()).get();
  }
}
