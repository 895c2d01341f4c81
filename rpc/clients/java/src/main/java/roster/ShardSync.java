package roster;

import java.lang.System.Logger.Level;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;

/** One round of sending a topic's list of shards, with optimistic concurrency control. */
final class ShardSync {
  static final int MAX_ATTEMPTS = 5;

  private static final long BASE_BACKOFF_MS = 50;

  private final TopicShards shards;

  ShardSync(TopicShards shards) {
    this.shards = shards;
  }

  <E extends Exception> SyncResult syncNames(ShardLister<String, E> lister) throws E {
    return run(lister, "names", ShardSync::nameOrEmpty);
  }

  <E extends Exception> SyncResult syncNamed(ShardLister<NamedShard, E> lister) throws E {
    return run(lister, "names", ShardSync::encodeNamed);
  }

  <E extends Exception> SyncResult syncStream(ShardLister<StreamShard, E> lister) throws E {
    return run(lister, "stream_shards", ShardSync::encodeStream);
  }

  /** A NULL in a table of tenants is one invalid name, which must not block the others. */
  private static String nameOrEmpty(String name) {
    return name == null ? "" : name;
  }

  private static Object encodeNamed(NamedShard shard) {
    var name = nameOrEmpty(shard.name());
    if (shard.requires().isEmpty()) {
      return name;
    }
    return Map.of("name", name, "requires", shard.requires().get());
  }

  private static Object encodeStream(StreamShard shard) {
    var item =
        new HashMap<String, Object>(Map.of("name", shard.name(), "parents", shard.parents()));
    shard.requires().ifPresent(labels -> item.put("requires", labels));
    return item;
  }

  /** The cluster judges the list, even an empty one, so that its doctor can report it. */
  private <T, E extends Exception> SyncResult run(
      ShardLister<T, E> lister, String field, Function<T, Object> toJson) throws E {
    for (int attempt = 1; ; attempt++) {
      // The version must be older than the list. If somebody creates a shard that the list lacks,
      // the cluster then rejects this attempt, which would unlist that shard.
      long version = shards.version();
      var items = new ArrayList<T>(lister.list()).stream().map(toJson).toList();
      try {
        return report(shards.sync(version, field, items));
      } catch (SyncConflictException conflict) {
        if (attempt == MAX_ATTEMPTS || Threads.isInterrupted()) {
          throw conflict;
        }
      }
      // The jitter keeps the members from colliding again.
      Threads.pause(ThreadLocalRandom.current().nextLong(BASE_BACKOFF_MS << attempt));
    }
  }

  private SyncResult report(Map<String, Object> response) {
    var result =
        new SyncResult(
            namesOf(response, "created"),
            namesOf(response, "relisted"),
            namesOf(response, "unlisted"),
            namesOf(response, "deferred"),
            namesOf(response, "invalid"));
    log(Level.INFO, "created shards of", result.created());
    log(Level.INFO, "relisted shards of", result.relisted());
    log(Level.INFO, "unlisted shards of", result.unlisted());
    var quoted = result.invalid().stream().map(Json::write).toList();
    log(Level.WARNING, "skipped invalid shard names for", quoted);
    return result;
  }

  private void log(Level level, String change, List<String> names) {
    if (!names.isEmpty()) {
      var message = "%s %s: %s".formatted(change, shards.topic(), Events.summarize(names));
      Log.write(level, message);
    }
  }

  private static List<String> namesOf(Map<String, Object> response, String field) {
    return ((List<?>) response.get(field)).stream().map(String.class::cast).toList();
  }
}
