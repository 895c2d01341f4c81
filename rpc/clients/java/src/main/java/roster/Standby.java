package roster;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import roster.Copy.Phase;

/**
 * The rule "standby": decides when to load each listed shard, and reports which are ready. Callers
 * hold the member's lock.
 */
final class Standby {
  /** A standby's load starts only while fewer run, warm-ups included. */
  private static final int MAX_LOADS = 8;

  private static final long MAX_BACKOFF_MS = 60_000;

  private final Member member;
  private final Warmup warmup;

  /** The readiness that was last sent for each listed shard. */
  private final Map<String, Boolean> listed = new HashMap<>();

  /** The part of that which no response has confirmed. */
  private final Map<String, Boolean> unacked = new HashMap<>();

  private long version;
  private long refreshMs; // 0: never
  private int fetchCount; // of the last heartbeat
  private long fetchAtMs;

  Standby(Member member, Warmup warmup) {
    this.member = member;
    this.warmup = warmup;
  }

  Set<String> shardIds() {
    return listed.keySet();
  }

  /** Adds no field until a node has sent a list, since older nodes would reject it. */
  void report(Map<String, Object> heartbeat, boolean mayLoad) {
    if (version == 0) {
      return;
    }
    for (var entry : listed.entrySet()) {
      var copy = warmup.copies.get(entry.getKey());
      boolean isReady = copy != null && copy.hasLastLoadSucceeded();
      if (isReady != entry.getValue()) {
        entry.setValue(isReady);
        unacked.put(entry.getKey(), isReady);
      }
    }
    heartbeat.put("standby_version", version);
    if (!unacked.isEmpty()) {
      heartbeat.put("standby_ready", Map.copyOf(unacked));
    }
    var fetch = mayLoad ? nextLoads() : List.of();
    fetchCount = fetch.size();
    if (!fetch.isEmpty()) {
      heartbeat.put("standby_fetch", fetch);
    }
  }

  /** Takes the response to the heartbeat of the last report(). */
  void receive(Map<String, Object> response) {
    unacked.clear();
    if (Json.object(response.get("standby_positions")).size() < fetchCount) {
      // A fetch ends the long poll, so one that is repeated in vain would be a busy loop.
      fetchAtMs = Clock.nowMs() + Member.BACKOFF_MS;
    }
    var standby = Json.object(response.get("standby"));
    if (standby.isEmpty()) {
      return;
    }
    version = (Long) standby.get("version");
    refreshMs = (Long) standby.get("refresh_ms");
    if (standby.get("shards") instanceof List<?> ids) {
      listed.clear();
      ids.forEach(id -> listed.put((String) id, false));
    }
    unacked.putAll(listed);
    // A long poll with the whole list could be abandoned, and then arrive after a change.
    member.wakeup();
  }

  void startLoads(Map<String, Object> response) {
    for (var entry : Json.object(response.get("standby_positions")).entrySet()) {
      var id = entry.getKey();
      if (listed.containsKey(id) && dueAtMs(id) <= Clock.nowMs()) {
        warmup.startLoad(new IncomingShard(id, entry.getValue()), false);
      }
    }
  }

  /** The longest due come first, so that refreshes cannot starve first loads. */
  private List<String> nextLoads() {
    long nowMs = Clock.nowMs();
    // A load that has outlasted the timeout may hang, and must not block the others.
    long sinceMs = nowMs - (Long) member.context.joinFields.get("prepare_timeout_ms");
    long running =
        warmup.copies.values().stream()
            .filter(copy -> copy.phase == Phase.LOADING && copy.changedAtMs > sinceMs)
            .count();
    if (running >= MAX_LOADS || nowMs < fetchAtMs) {
      return List.of();
    }
    return listed.keySet().stream()
        .filter(id -> dueAtMs(id) <= nowMs)
        .sorted(Comparator.comparingLong(this::dueAtMs))
        .limit(MAX_LOADS - running)
        .toList();
  }

  private long dueAtMs(String id) {
    if (member.ownedShard(id) != null || warmup.isAnnounced(id)) {
      return Clock.NEVER;
    }
    var copy = warmup.copies.get(id);
    if (copy == null) {
      return 0;
    }
    if (copy.phase != Phase.IDLE) {
      return Clock.NEVER;
    }
    if (!copy.hasLastLoadSucceeded()) {
      return copy.retryAtMs(MAX_BACKOFF_MS);
    }
    return refreshMs == 0 ? Clock.NEVER : copy.changedAtMs + (long) (refreshMs * copy.spread);
  }
}
