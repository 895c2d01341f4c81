package roster;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import roster.Copy.Phase;

/**
 * Runs prepare for warm-ups and standbys, and discard for copies that the work does not get. A
 * shard's prepare and discard never overlap. Nor do they overlap with its work or a hold, except
 * for a standby's load that the work has cancelled. Its result is discarded when the shard has
 * left. Callers hold the member's lock.
 */
final class Warmup {
  private static final int MAX_DISCARD_THREADS = 16;
  private static final long LOG_INTERVAL_MS = 10_000; // between two errors of a standby's loads
  private static final long CLOSE_WARNING_MS = 2000;

  final Map<String, Copy> copies = new HashMap<>();

  private final Member member;
  private final Queue<Copy> discards = new ArrayDeque<>();
  private Map<String, Object> announced = Map.of();
  private int discardThreads;
  private volatile long quietUntilMs;

  Warmup(Member member) {
    this.member = member;
  }

  /** Cancels the loads and drops the copies that are no longer wanted. */
  void update(Map<String, Object> announced, Map<String, Object> assigned, Set<String> listed) {
    this.announced = announced;
    for (var copy : copies.values()) {
      var id = copy.shard.id();
      copy.isReady &= announced.containsKey(id);
      var entry = assigned.getOrDefault(id, announced.get(id));
      if (copy.isClaimed) {
        if (member.ownedShard(id) == null) {
          copy.isClaimed = false; // The work has ended, so discard can take nothing from it.
          drop(copy);
        }
        continue;
      }
      if (entry == null) {
        if (!listed.contains(id)) {
          drop(copy);
        } else if (!copy.isDropped) {
          copy.isAwaited = false; // A cancelled move's load goes on as a standby's.
        }
      } else if (new IncomingShard(id, entry).offset() < copy.offset) {
        copy.isAwaited = true; // The group was rewound, so the work must not find it.
        drop(copy);
      } else if (assigned.containsKey(id)) {
        copy.shard.isWanted = false;
      }
    }
  }

  boolean isAnnounced(String id) {
    return announced.containsKey(id);
  }

  /** Begins to prepare the announced shards that have no copy. */
  void start(StartBudget budget) {
    for (var entry : announced.entrySet()) {
      var id = entry.getKey();
      var copy = copies.get(id);
      boolean needsLoad = copy == null || copy.phase == Phase.IDLE && !copy.isReadyForMove();
      // An earlier load or ownership must end first. The next response announces the shard again.
      if (!needsLoad || member.ownedShard(id) != null) {
        continue;
      }
      if (!budget.take()) {
        return;
      }
      startLoad(new IncomingShard(id, entry.getValue()), true);
    }
  }

  void startLoad(IncomingShard shard, boolean isWarmup) {
    var copy = copies.getOrDefault(shard.id(), new Copy());
    member.context.threads.spawn("prepare " + shard.id(), () -> load(copy, shard, isWarmup));
    copy.beginLoad(shard, isWarmup);
    copies.put(shard.id(), copy);
  }

  /** Lists the prepared shards in a heartbeat. */
  void report(Map<String, Object> heartbeat) {
    var ready =
        announced.keySet().stream()
            .filter(id -> copies.containsKey(id) && copies.get(id).isReadyForMove())
            .toList();
    if (!ready.isEmpty()) {
      heartbeat.put("ready", ready);
    }
  }

  /** Whether the shard has a copy that is not claimed or discarded yet. */
  boolean isPending(String id) {
    return copies.containsKey(id) && !copies.get(id).isClaimed;
  }

  /** Names the function that keeps an assigned shard from starting, if any does. */
  Optional<String> awaitedCall(String id) {
    if (!isPending(id)) {
      return Optional.empty();
    }
    return switch (copies.get(id).phase) {
      case LOADING -> Optional.of("prepare");
      case DISCARDING -> Optional.of("discard");
      case IDLE -> Optional.empty();
    };
  }

  /** Passes what was prepared to the work and the holds. Returns false if they must wait. */
  boolean claim(String id) {
    if (!isPending(id)) {
      return true;
    }
    var copy = copies.get(id);
    if (copy.phase == Phase.IDLE) {
      copies.remove(id);
    } else if (copy.phase == Phase.LOADING && !copy.isAwaited) {
      copy.isClaimed = true;
      drop(copy);
    } else {
      return false;
    }
    return true;
  }

  /** Drops all copies, and waits until they are discarded. */
  void close() throws InterruptedException {
    copies.values().forEach(copy -> copy.isClaimed = false);
    update(Map.of(), Map.of(), Set.of());
    long warnAtMs = Clock.nowMs() + CLOSE_WARNING_MS;
    while (!copies.isEmpty() && Clock.nowMs() < warnAtMs) {
      member.wait(Math.max(warnAtMs - Clock.nowMs(), 1));
    }
    if (!copies.isEmpty()) {
      member.context.events.warn(
          "the worker cannot stop or rejoin until prepare or discard returns for "
              + Events.summarize(copies.keySet()));
    }
    while (!copies.isEmpty()) {
      member.wait();
    }
  }

  private void load(Copy copy, IncomingShard shard, boolean isWarmup) {
    boolean hasSucceeded = false;
    try {
      if (member.context.prepare != null) {
        member.context.prepare.run(shard);
      }
      hasSucceeded = true;
    } catch (Throwable error) {
      if (shard.isPending() && (isWarmup || mayLog())) {
        member.context.events.warnNow("could not prepare " + shard.id(), error);
      }
    }
    synchronized (member) {
      copy.endLoad(hasSucceeded);
      copy.isReady = isAnnounced(shard.id());
      if (copy.isClaimed && !hasSucceeded) {
        forget(copy); // There is no late result, and the earlier one is the work's.
      } else if (copy.isDropped && !copy.isClaimed) {
        drop(copy);
      }
      member.wakeup();
    }
  }

  /** Thousands of a standby's loads may keep failing for one reason. */
  private boolean mayLog() {
    if (Clock.nowMs() < quietUntilMs) {
      return false;
    }
    quietUntilMs = Clock.nowMs() + LOG_INTERVAL_MS;
    return true;
  }

  private void drop(Copy copy) {
    copy.isDropped = true;
    copy.shard.isWanted = false;
    if (copy.phase != Phase.IDLE) {
      return;
    }
    if (discardThreads < MAX_DISCARD_THREADS) {
      member.context.threads.spawn("discard", this::discardAll);
      discardThreads++;
    }
    copy.phase = Phase.DISCARDING;
    discards.add(copy);
  }

  private void discardAll() {
    while (true) {
      Copy copy;
      synchronized (member) {
        copy = discards.poll();
        if (copy == null) {
          discardThreads--;
          return;
        }
      }
      discard(copy.shard);
      synchronized (member) {
        forget(copy);
      }
    }
  }

  private void discard(IncomingShard shard) {
    try {
      if (member.context.discard != null) {
        member.context.discard.run(shard);
      }
    } catch (Throwable error) {
      member.context.events.warnNow("could not discard " + shard.id(), error);
    }
    Thread.interrupted(); // An interrupt that it has left set would make the next one fail.
  }

  private void forget(Copy copy) {
    copies.remove(copy.shard.id());
    member.wakeup();
    member.notifyAll();
  }
}
