package roster;

import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * What a worker tells the application: logs, callbacks and the last error. Lines are queued, except
 * by warnNow().
 */
final class Events {
  static final int MAX_LOGGED_SHARDS = 10;

  final SlowCalls slowCalls = new SlowCalls();
  volatile Throwable lastError;

  private final String prefix;
  private final ApplicationThreads threads;
  private volatile CompletableFuture<Void> lastCallback = CompletableFuture.completedFuture(null);

  // Each callback may be null.
  private final Consumer<List<String>> onAssigned;
  private final Consumer<List<String>> onRevoked;
  private final ObjLongConsumer<String> unload;
  private final Consumer<List<String>> onLeaseExpired;
  private final Runnable onLeaderLost;
  private final Consumer<RosterException> onFailure;

  Events(Worker.Builder builder, ApplicationThreads threads) {
    this.threads = threads;
    prefix = "group " + builder.group + ": ";
    onAssigned = builder.onAssigned;
    onRevoked = builder.onRevoked;
    unload = builder.unload;
    onLeaseExpired = builder.onLeaseExpired;
    onLeaderLost = builder.onLeaderLost;
    onFailure = builder.onFailure;
  }

  void info(String message) {
    LogQueue.SHARED.log(Level.INFO, prefix + message, null);
  }

  void warn(String message) {
    warn(message, null);
  }

  void warn(String message, Throwable cause) {
    LogQueue.SHARED.log(Level.WARNING, prefix + message, cause);
  }

  /** For the application's threads, outside the member's lock. It may block, but drops no line. */
  void warnNow(String message, Throwable cause) {
    Log.write(Level.WARNING, prefix + message, cause);
  }

  void assigned(Collection<String> ids) {
    announce("assigned ", sorted(ids), "onAssigned", onAssigned);
  }

  void revoked(List<OwnedShard> shards) {
    var ids = shards.stream().map(shard -> shard.id).sorted().toList();
    announce("revoked ", ids, "onRevoked", onRevoked);
    if (unload != null && !shards.isEmpty()) {
      enqueue(() -> shards.forEach(this::callUnload));
    }
  }

  private void callUnload(OwnedShard shard) {
    watch("unload", () -> unload.accept(shard.id, shard.ownerEpoch));
  }

  void leaderLost(Response response) {
    warn("lost the leader: " + response);
    if (onLeaderLost != null) {
      enqueue(() -> watch("onLeaderLost", onLeaderLost));
    }
  }

  void failed(RosterException error) {
    LogQueue.SHARED.log(Level.ERROR, prefix + "the worker has failed", error);
    LogQueue.SHARED.flush(); // The callback may end the process.
    if (onFailure != null) {
      enqueue(() -> watch("onFailure", () -> onFailure.accept(error)));
    }
  }

  boolean handlesLeaseExpiry() {
    return onLeaseExpired != null;
  }

  /** This callback replaces the kill, so it must not wait for the others. */
  void leaseExpired(Collection<String> running) {
    var ids = sorted(running);
    if (handlesLeaseExpiry() && !ids.isEmpty()) {
      threads.spawn("callback", () -> call(() -> onLeaseExpired.accept(ids)));
    }
  }

  void awaitCallbacks() {
    while (!lastCallback.isDone()) {
      lastCallback.copy().completeOnTimeout(null, 1, TimeUnit.SECONDS).join();
      warnOfSlowCalls(Clock.nowMs()); // The member's monitor has ended.
    }
  }

  void warnOfSlowCalls(long nowMs) {
    for (var warning : slowCalls.takeWarnings(nowMs)) {
      lastError = new TimeoutException(warning);
      warn(warning);
    }
  }

  /** Lists the first few ids, and counts the rest. */
  static String summarize(Collection<String> ids) {
    var summary = String.join(", ", ids.stream().limit(MAX_LOGGED_SHARDS).toList());
    if (ids.size() <= MAX_LOGGED_SHARDS) {
      return summary;
    }
    return summary + " and " + (ids.size() - MAX_LOGGED_SHARDS) + " more";
  }

  private static List<String> sorted(Collection<String> ids) {
    return ids.stream().sorted().toList();
  }

  private void announce(
      String event, List<String> ids, String name, Consumer<List<String>> callback) {
    if (ids.isEmpty()) {
      return;
    }
    info(event + summarize(ids));
    if (callback != null) {
      enqueue(() -> watch(name, () -> callback.accept(ids)));
    }
  }

  /** Like call(), for the callbacks that run in order. */
  private void watch(String name, Runnable callback) {
    var watched = slowCalls.begin("the callback " + name);
    try {
      call(callback);
    } finally {
      slowCalls.end(watched);
    }
  }

  private void call(Runnable callback) {
    try {
      callback.run();
    } catch (Throwable error) {
      warnNow("a callback failed", error);
    }
  }

  /** Runs the callback after all earlier ones, in another thread, so that no heartbeat waits. */
  private synchronized void enqueue(Runnable callback) {
    lastCallback =
        lastCallback
            .thenRunAsync(callback, task -> threads.spawn("callback", task))
            .exceptionally(error -> {
              warn("a callback failed", error.getCause());
              return null;
            });
  }
}
