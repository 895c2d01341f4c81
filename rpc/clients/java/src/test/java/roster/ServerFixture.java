package roster;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import roster.testing.Throwaway;

/** Gives each test a server with the shard bots/alice, and closes the workers that it starts. */
abstract class ServerFixture {
  static final String GROUP = "night crew"; // The blank needs escaping.
  static final String ALICE = "bots/alice";
  static final Duration FOREVER = ChronoUnit.FOREVER.getDuration();

  /** No pause of a busy machine ends such a session. */
  static final Duration LONG_SESSION = Duration.ofMinutes(5);

  @AutoClose final Throwaway node = Throwaway.start();

  @AutoClose("shutdownNow")
  final ExecutorService background = Executors.newCachedThreadPool();

  final Client client = node.client();

  private final List<Worker> workers = new ArrayList<>();

  @BeforeEach
  void createAlice() {
    client.createShards("bots", List.of("alice"));
  }

  @AfterEach
  void closeWorkers() throws InterruptedException {
    workers.forEach(Worker::shutdown);
    // Unlike close(), this wait ends with the test's timeout.
    var ended = Set.of(Status.State.STOPPED, Status.State.FAILED);
    for (var worker : workers) {
      await(() -> ended.contains(worker.status().state()));
    }
  }

  Worker.Builder worker(Worker.Work work) {
    return worker(client, work);
  }

  static Worker.Builder worker(Client client, Worker.Work work) {
    return workerWithoutWork(client).work(work);
  }

  static Worker.Builder workerWithoutWork(Client client) {
    return Worker.builder(client, GROUP).topics("bots").sessionTimeout(LONG_SESSION);
  }

  Worker start(Worker.Builder builder) {
    var worker = builder.build();
    workers.add(worker);
    worker.start();
    return worker;
  }

  /** Starts an idle worker, and returns its first shard. */
  Shard acquireShard(Client client) throws Exception {
    var acquired = new CompletableFuture<Shard>();
    start(
        worker(
            client,
            shard -> {
              acquired.complete(shard);
              idle(shard);
            }));
    return acquired.get();
  }

  /** Waits until the worker grants a hold. */
  static Hold awaitHold(Worker worker, String id) throws InterruptedException {
    while (true) {
      try {
        return worker.hold(id);
      } catch (NotOwnerException notYet) {
        Thread.sleep(20);
      }
    }
  }

  /** Joins the group with a single heartbeat, and returns the response. */
  static Map<String, Object> joinByHand(Client client, String address) {
    var heartbeat = new HashMap<String, Object>();
    heartbeat.put("version", 0);
    heartbeat.put("topics", List.of("bots"));
    heartbeat.put("session_timeout_ms", LONG_SESSION.toMillis());
    heartbeat.put("address", address);
    var path = "/v1/groups/" + Nodes.quote(GROUP) + "/members/" + UUID.randomUUID();
    return client.call("PUT", path, heartbeat);
  }

  static void idle(Shard shard) throws InterruptedException {
    shard.sleep(FOREVER);
  }

  /** Work is restarted with a response. This keeps long polls from delaying those. */
  static void flushOften(Shard shard) throws InterruptedException {
    while (shard.sleep(Duration.ofMillis(100))) {
      shard.flush();
    }
  }

  /** Returns work that runs the given one for alice, while a second shard hastens its restarts. */
  Worker.Work restartedPromptly(Worker.Work work) {
    client.createShards("bots", List.of("bob"));
    return shard -> {
      if (shard.id().equals(ALICE)) {
        work.run(shard);
      } else {
        flushOften(shard);
      }
    };
  }

  static List<String> names(int count) {
    return IntStream.range(0, count).mapToObj("s%04d"::formatted).toList();
  }

  /** The test's timeout limits this wait. */
  static void await(BooleanSupplier condition) throws InterruptedException {
    while (!condition.getAsBoolean()) {
      Thread.sleep(20);
    }
  }
}
