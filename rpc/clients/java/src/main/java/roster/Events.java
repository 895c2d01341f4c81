package roster;

import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** What a worker tells the application: logs, callbacks and the last error. */
final class Events {
  static final int MAX_LOGGED_SHARDS = 10;

  volatile Consumer<List<String>> onAssigned, onRevoked, onLeaseExpired;
  volatile Runnable onLeaderLost;
  volatile Throwable lastError;
  private final System.Logger logger = System.getLogger("roster");
  private final String prefix;
  private volatile CompletableFuture<Void> lastCallback = CompletableFuture.completedFuture(null);

  Events(String group) {
    prefix = "group " + group + ": ";
  }

  void info(String message) {
    logger.log(Level.INFO, prefix + message);
  }

  void warn(String message, Throwable cause) {
    logger.log(Level.WARNING, prefix + message, cause);
  }

  void assigned(Collection<String> ids) {
    announce("assigned ", sorted(ids), onAssigned);
  }

  void revoked(Collection<String> ids) {
    announce("revoked ", sorted(ids), onRevoked);
  }

  void leaderLost(Nodes.Response response) {
    warn("lost the leader: " + response, null);
    if (onLeaderLost != null) enqueue(onLeaderLost);
  }

  void overdue(Map<String, Thread> running) {
    running.keySet().stream()
        .limit(MAX_LOGGED_SHARDS)
        .forEach(
            id -> {
              var stack = new Throwable("the stack of the work");
              stack.setStackTrace(running.get(id).getStackTrace());
              warn("the work on " + id + " has not stopped, and must not outlast the lease", stack);
            });
  }

  /** This callback must not wait for the others. */
  void leaseExpired(Collection<String> running) {
    var ids = sorted(running);
    if (onLeaseExpired != null && !ids.isEmpty()) {
      Watchdog.spawn(() -> onLeaseExpired.accept(ids));
    }
  }

  void awaitCallbacks() {
    lastCallback.join();
  }

  private static List<String> sorted(Collection<String> ids) {
    return ids.stream().sorted().toList();
  }

  static String summarize(Collection<String> ids) {
    int rest = ids.size() - MAX_LOGGED_SHARDS;
    return String.join(", ", ids.stream().limit(MAX_LOGGED_SHARDS).toList())
        + (rest > 0 ? " and " + rest + " more" : "");
  }

  private void announce(String event, List<String> ids, Consumer<List<String>> callback) {
    if (ids.isEmpty()) return;
    info(event + summarize(ids));
    if (callback != null) enqueue(() -> callback.accept(ids));
  }

  private synchronized void enqueue(Runnable callback) {
    lastCallback =
        lastCallback
            .thenRunAsync(callback, Watchdog::spawn)
            .exceptionally(
                error -> {
                  warn("a callback failed", error.getCause());
                  return null;
                });
  }
}
