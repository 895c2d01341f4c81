package roster;

import java.util.List;
import java.util.function.BooleanSupplier;

/** A worker's task of syncing the shards of one topic at an interval. */
record PeriodicSync(String topic, long intervalMs, ShardSource<?> source) {
  /** Runs until the worker shuts down, which also interrupts the thread. */
  void run(WorkerContext context, BooleanSupplier isShutdown) {
    // The interrupt alone would not do, since the source may swallow it.
    while (!isShutdown.getAsBoolean()) {
      try {
        var result = new ShardSync(new TopicShards(context.nodes, topic)).run(source);
        log(context.events, "created", result.created());
        log(context.events, "deleted", result.deleted());
      } catch (Throwable error) {
        if (isShutdown.getAsBoolean()) {
          return;
        }
        context.events.lastError = error;
        context.events.warn("could not sync the shards of " + topic, error);
      }
      try {
        Thread.sleep(intervalMs);
      } catch (InterruptedException ignored) {
        // The loop checks whether this was a shutdown.
      }
    }
  }

  private void log(Events events, String change, List<String> names) {
    if (!names.isEmpty()) {
      events.info("%s shards of %s: %s".formatted(change, topic, Events.summarize(names)));
    }
  }
}
