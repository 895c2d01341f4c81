package roster;

import java.lang.System.Logger.Level;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ThreadLocalRandom;

/** One round of making a topic's shards equal to a list, with optimistic concurrency control. */
final class ShardSync {
  static final int MAX_ATTEMPTS = 5;

  private static final long BASE_BACKOFF_MS = 50;

  private final TopicShards shards;

  // An attempt may apply some batches before its conflict, so these span all attempts.
  private final Set<String> created = new TreeSet<>();
  private final Set<String> deleted = new TreeSet<>();

  ShardSync(TopicShards shards) {
    this.shards = shards;
  }

  <E extends Exception> SyncResult run(ShardSource<E> source) throws E {
    for (int attempt = 1; ; attempt++) {
      try {
        return attempt(source);
      } catch (VersionConflictException conflict) {
        if (attempt == MAX_ATTEMPTS || Threads.isInterrupted()) {
          throw conflict;
        }
      }
      // The jitter keeps the members from colliding again.
      Threads.pause(ThreadLocalRandom.current().nextLong(BASE_BACKOFF_MS << attempt));
    }
  }

  private <E extends Exception> SyncResult attempt(ShardSource<E> source) throws E {
    // The version must be older than the list. If somebody creates a shard that the list lacks,
    // the server then rejects this attempt, which would delete that shard with its offsets.
    var existing = shards.list();
    var wanted = new TreeSet<>(source.names());
    if (wanted.isEmpty()) {
      // This is more often a fault of the source than a wish to lose all offsets.
      throw new EmptyListException(shards.topic());
    }

    var absent = difference(wanted, existing.lineage().presentNames());
    var surplus = difference(existing.names(), existing.lineage().withDescendants(wanted));

    // A name cannot be reused until its old shard is released. A later round creates it.
    var deferred = absent.stream().filter(existing.ending()::contains).toList();

    // Creating comes first, so that a list with an invalid name deletes nothing.
    long version = existing.version();
    for (var batch : TopicShards.batches(difference(absent, existing.ending()))) {
      version = shards.changeIfVersion("create", batch, version);
      created.addAll(batch);
      log("created", batch);
    }
    for (var batch : TopicShards.batches(surplus)) {
      version = shards.changeIfVersion("delete", batch, version);
      deleted.addAll(batch);
      log("deleted", batch);
    }
    return new SyncResult(List.copyOf(created), List.copyOf(deleted), deferred);
  }

  private void log(String change, List<String> names) {
    var message = "%s shards of %s: %s".formatted(change, shards.topic(), Events.summarize(names));
    Events.LOGGER.log(Level.INFO, message);
  }

  private static List<String> difference(Collection<String> names, Set<String> without) {
    return names.stream().filter(name -> !without.contains(name)).toList();
  }
}
