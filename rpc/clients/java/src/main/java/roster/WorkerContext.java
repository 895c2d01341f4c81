package roster;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;

/** A worker's settings, and the state that outlasts each of its memberships. */
final class WorkerContext {
  /** The same as the cluster gives a leaving worker that has set no release timeout. */
  private static final long DEFAULT_LEAVE_TIMEOUT_MS = 60_000;

  private static final String ONLY_FAILED =
      "the worker is not ready, because its work has only ever failed. It becomes ready when work"
          + " on a shard succeeds. If it has no shard left, fix the cause and restart it";

  final Nodes nodes;
  final String group;
  final Map<String, Object> joinFields; // as in a heartbeat
  final long drainTimeoutMs;
  final long restartTimeoutMs;
  final long leaveTimeoutMs; // how long a shutdown waits for the work
  final Worker.Work work; // may be null
  final Worker.WarmupStep prepare; // may be null
  final Worker.WarmupStep discard; // may be null
  final ApplicationThreads threads = new ApplicationThreads();
  final Events events;
  final Set<String> unsyncedTopics = ConcurrentHashMap.newKeySet(); // in their first sync

  // The counters of Status.
  final LongAdder starts = new LongAdder();
  final LongAdder failures = new LongAdder();
  final LongAdder heartbeats = new LongAdder();
  final LongAdder requestFailureCount = new LongAdder();
  final LongAdder contactLossCount = new LongAdder();

  volatile long textMaxBytes = Position.DEFAULT_TEXT_MAX_BYTES;
  volatile String formerCluster; // the last one on which the group had offsets, or null

  /** The System.nanoTime() at which a shard was last released, or null. */
  volatile Long releasedAtNs;

  // These decide the readiness, and are never reset.
  volatile boolean hasSucceeded;
  private volatile boolean hasFailed;
  private volatile boolean hasJoined;

  WorkerContext(Worker.Builder builder) {
    nodes = builder.client.nodes;
    group = builder.group;
    joinFields = new HashMap<>(builder.joinFields);
    if (builder.prepare != null) {
      joinFields.put("prepare_timeout_ms", builder.prepareTimeoutMs);
    }
    drainTimeoutMs = builder.drainTimeoutMs;
    restartTimeoutMs = builder.restartTimeoutMs;
    leaveTimeoutMs = (Long) joinFields.getOrDefault("release_timeout_ms", DEFAULT_LEAVE_TIMEOUT_MS);
    work = builder.work;
    prepare = builder.prepare;
    discard = builder.discard;
    events = new Events(builder, threads);
    unsyncedTopics.addAll(builder.syncs.keySet());
  }

  void heartbeatAccepted(Map<String, Object> response) {
    heartbeats.increment();
    hasJoined = true;
    if (response.get("text_max_bytes") instanceof Long limit) {
      textMaxBytes = limit;
    }
    if (Boolean.TRUE.equals(response.get("has_offsets"))) {
      formerCluster = (String) response.get("cluster");
    }
  }

  /** Notes that work has failed by itself. The caller holds the member's lock. */
  void workFailed() {
    if (!hasFailed && !hasSucceeded) {
      events.warn(ONLY_FAILED);
    }
    hasFailed = true;
  }

  boolean isReady() {
    return hasJoined && !hasOnlyFailed();
  }

  Optional<String> unreadyReason() {
    return hasOnlyFailed() ? Optional.of(ONLY_FAILED) : Optional.empty();
  }

  private boolean hasOnlyFailed() {
    return hasFailed && !hasSucceeded;
  }
}
