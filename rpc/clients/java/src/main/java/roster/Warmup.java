package roster;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Prepares announced shards, and discards those that are not assigned. A shard's prepare, discard
 * and work never overlap. Callers hold the member's lock.
 */
final class Warmup {
  private static final int DEFAULT_PREPARE_MS = 60_000;

  private final Member member;
  private final Map<String, Move> moves = new HashMap<>();

  private static final class Move {
    final IncomingShard shard;
    final CompletableFuture<Boolean> isClaimed = new CompletableFuture<>();
    volatile boolean isReady;

    Move(IncomingShard shard) {
      this.shard = shard;
    }
  }

  Warmup(Member member) {
    this.member = member;
  }

  void update(Map<String, Object> announced, Set<String> assigned) {
    moves.forEach(
        (id, move) -> {
          if (announced.containsKey(id)) return;
          move.shard.isAnnounced = false;
          if (!assigned.contains(id)) move.isClaimed.complete(false);
        });
    announced.forEach(
        (id, entry) -> {
          if (moves.containsKey(id) || member.shards.containsKey(id)) return;
          var move = new Move(new IncomingShard(id, entry));
          moves.put(id, move);
          Watchdog.spawn(() -> run(move));
        });
  }

  void report(Map<String, Object> heartbeat) {
    if (member.worker.onPrepare == null) heartbeat.remove("prepare_ms");
    else heartbeat.putIfAbsent("prepare_ms", DEFAULT_PREPARE_MS);
    var ready =
        moves.values().stream()
            .filter(move -> move.isReady && move.shard.isPending())
            .map(move -> move.shard.id())
            .toList();
    if (!ready.isEmpty()) heartbeat.put("ready", ready);
  }

  /** Passes what was prepared to the work. Returns false if the work must wait. */
  boolean claim(String id) {
    var move = moves.get(id);
    if (move != null && !(move.isReady && move.isClaimed.complete(true))) return false;
    moves.remove(id);
    return true;
  }

  void close() throws InterruptedException {
    update(Map.of(), Set.of());
    while (!moves.isEmpty()) member.wait();
  }

  private void run(Move move) {
    call("prepare", member.worker.onPrepare, move.shard);
    move.isReady = true;
    member.wakeup();
    if (move.isClaimed.join()) return;
    call("discard", member.worker.onDiscard, move.shard);
    synchronized (member) {
      moves.remove(move.shard.id());
      member.wakeup();
      member.notifyAll();
    }
  }

  private void call(String name, Worker.WarmupStep step, IncomingShard shard) {
    try {
      if (step != null) step.on(shard);
    } catch (Throwable error) {
      member.worker.events.warn("could not %s %s".formatted(name, shard.id()), error);
    }
  }
}
