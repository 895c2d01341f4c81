package roster;

import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/**
 * Prepares announced shards, and discards those that are not assigned. A shard's prepare and
 * discard never overlap with each other, its work or a hold. Callers hold the member's lock.
 */
final class Warmup {

  private final Member member;
  private final Map<String, Move> moves = new HashMap<>();

  private static final class Move {
    final IncomingShard shard;

    /** Becomes true if the work takes over what was prepared, or false if it is to be discarded. */
    final CompletableFuture<Boolean> isClaimed = new CompletableFuture<>();

    volatile boolean isReady;

    Move(IncomingShard shard) {
      this.shard = shard;
    }
  }

  Warmup(Member member) {
    this.member = member;
  }

  /** Cancels the moves that are no longer planned. */
  void cancelUnplanned(Map<String, Object> announced, Set<String> assigned) {
    for (var move : moves.values()) {
      var id = move.shard.id();
      if (announced.containsKey(id)) {
        continue;
      }
      move.shard.isAnnounced = false;
      if (!assigned.contains(id)) {
        move.isClaimed.complete(false);
      }
    }
  }

  /** Begins to prepare the shards that are newly announced. */
  void start(Map<String, Object> announced, StartBudget budget) {
    for (var entry : announced.entrySet()) {
      var id = entry.getKey();
      // An earlier move or ownership must end first. The next response announces the shard again.
      if (moves.containsKey(id) || member.ownedShard(id) != null) {
        continue;
      }
      if (!budget.take()) {
        return;
      }
      var move = new Move(new IncomingShard(id, entry.getValue()));
      moves.put(id, move);
      member.context.threads.spawn("prepare " + id, () -> run(move));
    }
  }

  /** Lists the prepared shards in a heartbeat. */
  void report(Map<String, Object> heartbeat) {
    var ready =
        moves.values().stream()
            .filter(move -> move.isReady && move.shard.isPending())
            .map(move -> move.shard.id())
            .toList();
    if (!ready.isEmpty()) {
      heartbeat.put("ready", ready);
    }
  }

  /** Whether the shard has a warm-up that is not claimed or discarded yet. */
  boolean isPending(String id) {
    return moves.containsKey(id);
  }

  /** Passes what was prepared to the work and the holds. Returns false if they must wait. */
  boolean claim(String id) {
    var move = moves.get(id);
    if (move == null) {
      return true;
    }
    if (!move.isReady) {
      return false;
    }
    // This fails if the move was cancelled before, and its discard is still running.
    boolean isClaimed = move.isClaimed.complete(true);
    if (isClaimed) {
      moves.remove(id);
    }
    return isClaimed;
  }

  /** Cancels all moves, and waits until they are discarded. */
  void close() throws InterruptedException {
    cancelUnplanned(Map.of(), Set.of());
    while (!moves.isEmpty()) {
      member.wait();
    }
  }

  private void run(Move move) {
    call("prepare", member.context.prepare, move.shard);
    Thread.interrupted(); // An interrupt that prepare has left set would make discard fail.
    move.isReady = true;
    member.wakeup();
    if (move.isClaimed.join()) {
      return;
    }
    call("discard", member.context.discard, move.shard);
    synchronized (member) {
      moves.remove(move.shard.id());
      member.wakeup();
      member.notifyAll();
    }
  }

  private void call(String name, Worker.WarmupStep step, IncomingShard shard) {
    try {
      if (step != null) {
        step.run(shard);
      }
    } catch (Throwable error) {
      member.context.events.warnNow("could not %s %s".formatted(name, shard.id()), error);
    }
  }
}
