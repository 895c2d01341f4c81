package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/** What one heartbeat says about a member's shards. It is built under the member's lock. */
final class ShardReport {
  // These limits keep a heartbeat below the server's limit for a request.
  private static final int MAX_FAILURES = 100;
  private static final int MAX_OFFSETS_BYTES = 512 * 1024;
  private static final int MAX_LAG_BYTES = 128 * 1024;
  private static final int LAG_ENTRY_BYTES = 15; // without the shard's id

  private final Map<String, OwnedShard> shards;
  private final long seq;
  private final Set<String> deferred = new HashSet<>(); // shards whose offset does not fit

  ShardReport(Map<String, OwnedShard> shards, long seq) {
    this.shards = shards;
    this.seq = seq;
  }

  /** Adds the report to a heartbeat. toRelease is the "release" of the last response. */
  void addTo(Map<String, Object> heartbeat, Map<String, Object> toRelease) {
    // The offsets come first, since they decide which shards may be given up.
    heartbeat.put("offsets", takeOffsets());
    var released = new HashMap<>(toRelease);
    released.keySet().removeIf(id -> !mayGiveUp(id));
    heartbeat.put("released", released);
    heartbeat.put("finished", finished());
    heartbeat.put("failures", failures());
    heartbeat.put("load", loads());
    addLags(heartbeat, "lag", shard -> shard.lag);
    addLags(heartbeat, "time_lag_ms", shard -> shard.timeLagMs);
  }

  /** Whether addTo() has left offsets for the next heartbeat. */
  boolean hasDeferredOffsets() {
    return !deferred.isEmpty();
  }

  /** The next owner must neither overlap with the work or a hold, nor miss the last offset. */
  private boolean mayGiveUp(String id) {
    var shard = shards.get(id);
    boolean isBusy = shard != null && shard.isBusy();
    return !isBusy && !deferred.contains(id);
  }

  private Map<String, Object> takeOffsets() {
    // Repeats get the room that is left. The least recently sent come first, so that none starves.
    var pending =
        shards.values().stream()
            .filter(shard -> shard.hasPendingOffset() || shard.isRewritten())
            .sorted(
                Comparator.comparing(OwnedShard::hasPendingOffset)
                    .reversed()
                    .thenComparingLong(OwnedShard::ackedSeq))
            .toList();
    var offsets = new HashMap<String, Object>();
    int bytes = 0;
    for (var shard : pending) {
      bytes += Json.write(Map.of(shard.id, shard.offsetEntry())).getBytes(UTF_8).length;
      if (bytes > MAX_OFFSETS_BYTES) {
        break;
      }
      offsets.put(shard.id, shard.offsetEntry());
      shard.offsetSent(seq);
    }
    for (var shard : pending.subList(offsets.size(), pending.size())) {
      if (shard.hasPendingOffset()) {
        deferred.add(shard.id);
      }
    }
    return offsets;
  }

  private Map<String, Object> finished() {
    var finished = new HashMap<String, Object>();
    for (var shard : shards.values()) {
      if (shard.isFinished && mayGiveUp(shard.id)) {
        finished.put(shard.id, shard.ownerEpoch);
        shard.finishSeq = seq;
      }
    }
    return finished;
  }

  private Map<String, Object> failures() {
    var failures = new HashMap<String, Object>();
    for (var shard : shards.values()) {
      if (shard.work.failures.mustReport && failures.size() < MAX_FAILURES) {
        failures.put(shard.id, shard.work.failures.report(shard.ownerEpoch, seq));
      }
    }
    return failures;
  }

  private Map<String, Object> loads() {
    var loads = new HashMap<String, Object>();
    for (var shard : shards.values()) {
      var load = shard.load;
      if (load != null) {
        loads.put(shard.id, load);
      }
    }
    return loads;
  }

  private void addLags(
      Map<String, Object> heartbeat, String field, Function<OwnedShard, Long> lagOf) {
    var lags = new HashMap<String, Object>();
    int bytes = 0;
    for (var shard : shards.values()) {
      var lag = lagOf.apply(shard);
      if (lag != null && bytes < MAX_LAG_BYTES) {
        lags.put(shard.id, lag);
        bytes += shard.id.length() + LAG_ENTRY_BYTES;
      }
    }
    if (!lags.isEmpty()) {
      heartbeat.put(field, lags);
    }
  }
}
