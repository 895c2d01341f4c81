package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

/** The number of shards does not starve the heartbeat. */
class ManyShardsTest extends ServerFixture {
  private static final int SHARDS = 200;
  private static final int START_MS = 10;

  /** Each thread that descends from one with a value takes long to create, as on a busy core. */
  private static final InheritableThreadLocal<Boolean> SLOW_STARTS =
      new InheritableThreadLocal<>() {
        @Override
        protected Boolean childValue(Boolean value) {
          Threads.pause(START_MS);
          return value;
        }
      };

  private Worker startSlowly(Worker.Builder builder) {
    SLOW_STARTS.set(true);
    try {
      return start(builder);
    } finally {
      SLOW_STARTS.remove();
    }
  }

  @Test
  void heartbeatsGoOnWhileThreadsStart() throws Exception {
    client.createShards("bots", names(SHARDS - 1));
    var worker = startSlowly(worker(ServerFixture::idle));
    await(() -> worker.status().startCount() == SHARDS);
    assertTrue(worker.status().heartbeatCount() > 10, worker.status().toString());
  }

  @Test
  void workThatKeepsReturningDoesNotKeepOtherShardsFromStarting() throws Exception {
    client.createShards("bots", names(SHARDS - 1));
    Set<String> started = ConcurrentHashMap.newKeySet();
    startSlowly(worker(shard -> started.add(shard.id())));
    await(() -> started.size() == SHARDS);
    assertEquals(SHARDS, started.size());
  }

  @Test
  void renewalsDoNotWakeSleepingWork() throws Exception {
    var sleepers = new LinkedBlockingQueue<Thread>();
    Worker.Work sleeps =
        shard -> {
          sleepers.add(Thread.currentThread());
          idle(shard);
        };
    var worker = start(worker(sleeps));
    long threadId = sleepers.take().threadId();
    try (var hold = worker.hold(ALICE)) {
      for (int offset = 1; offset <= 50; offset++) {
        hold.save(offset);
        hold.flush();
        hold.sleep(Duration.ofMillis(2));
      }
    }
    long waits = ManagementFactory.getThreadMXBean().getThreadInfo(threadId).getWaitedCount();
    assertTrue(waits < 10, waits + " waits");
  }
}
