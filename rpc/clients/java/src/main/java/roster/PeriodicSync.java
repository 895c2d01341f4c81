package roster;

import java.util.function.BooleanSupplier;

/** A worker's task of syncing the shards of one topic at an interval. */
record PeriodicSync(String topic, long intervalMs, Round round) {
  /** Applies the application's lister, which may throw anything. */
  @FunctionalInterface
  interface Round {
    void run(ShardSync sync) throws Exception;
  }

  private static final long MIN_BACKOFF_MS = 1000;
  private static final long MAX_BACKOFF_MS = 10_000;

  /** Runs until the worker shuts down, which also interrupts the thread. */
  void run(WorkerContext context, BooleanSupplier isShutdown) {
    long backoffMs = MIN_BACKOFF_MS;
    // The interrupt alone would not do, since the lister may swallow it.
    while (!isShutdown.getAsBoolean()) {
      long delayMs = intervalMs;
      try {
        runRound(context);
        backoffMs = MIN_BACKOFF_MS;
      } catch (Throwable error) {
        if (isShutdown.getAsBoolean()) {
          return;
        }
        context.events.lastError = error;
        context.events.warnNow("could not sync the shards of " + topic, error);
        // The worker cannot join until a sync has created its topic.
        delayMs = Math.min(backoffMs, intervalMs);
        backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
      }
      context.unsyncedTopics.remove(topic);
      sleep(delayMs, isShutdown);
    }
  }

  private void runRound(WorkerContext context) throws Exception {
    var watched = context.events.slowCalls.begin("the sync of " + topic);
    try {
      round.run(new ShardSync(new TopicShards(context.nodes, topic)));
    } finally {
      context.events.slowCalls.end(watched);
    }
  }

  /** Only a shutdown ends it early. An interrupt that the lister has left set must not. */
  private static void sleep(long delayMs, BooleanSupplier isShutdown) {
    long endMs = Clock.nowMs() + delayMs;
    while (!isShutdown.getAsBoolean() && Clock.nowMs() < endMs) {
      try {
        Thread.sleep(Math.max(endMs - Clock.nowMs(), 0));
      } catch (InterruptedException ignored) {
        // The loop checks whether this was a shutdown.
      }
    }
  }
}
