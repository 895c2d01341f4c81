package roster;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/** Runs a group member. docs/reference/workers.md explains the options. */
public final class Worker {
  /**
   * Runs in a thread for each shard that this process owns. It must return soon after isMine() has
   * become false. If it runs past the lease, THE PROCESS IS KILLED. If it ends while the shard
   * stays here, it is called again.
   */
  public interface Work {
    void on(Shard shard) throws Exception;
  }

  /** Runs in a thread of its own, and never overlaps with the shard's work. */
  public interface WarmupStep {
    void on(IncomingShard shard) throws Exception;
  }

  private static final Map<String, Class<?>> OPTIONS =
      Map.of(
          "address",
          String.class,
          "name",
          String.class,
          "rack",
          String.class,
          "start",
          String.class,
          "session_ms",
          Number.class,
          "back_ms",
          Number.class,
          "release_ms",
          Number.class,
          "capacity",
          Number.class,
          "drain_ms",
          Number.class,
          "prepare_ms",
          Number.class);

  final Nodes nodes;
  final String group;
  final List<String> topics;
  final Map<String, Object> options;
  final Work work;
  final Events events;
  volatile WarmupStep onPrepare, onDiscard;
  volatile long maxTextBytes = 4096; // until the cluster has stated its limit
  volatile boolean hasJoined, hasFailed, hasSucceeded; // for readiness; never reset
  volatile String formerCluster; // the last one on which the group had offsets; null: none
  private volatile Member member;
  private volatile Status.State stateWithoutMember = Status.State.JOINING;

  public Worker(
      Nodes nodes, String group, List<String> topics, Map<String, Object> options, Work work) {
    options.forEach(
        (name, value) -> {
          if (!OPTIONS.getOrDefault(name, Void.class).isInstance(value)) {
            throw new IllegalArgumentException(name + "=" + value + " matches none of " + OPTIONS);
          }
        });
    this.nodes = nodes;
    this.group = group;
    this.topics = List.copyOf(topics);
    this.options = Map.copyOf(options);
    this.work = work;
    events = new Events(group);
  }

  /**
   * Loads a shard's state before it moves here. The move waits up to prepare_ms (60,000) for it. An
   * error is logged, and counts as ready. A shard without a live owner is assigned without it.
   */
  public Worker prepare(WarmupStep step) {
    onPrepare = step;
    return this;
  }

  /** Follows prepare if the shard is not assigned after all. */
  public Worker discard(WarmupStep step) {
    onDiscard = step;
    return this;
  }

  /** Gets the ids of new shards. Callbacks run in order, concurrently with the work. */
  public Worker onAssigned(Consumer<List<String>> callback) {
    events.onAssigned = callback;
    return this;
  }

  /** Gets the ids of shards that were given up, after their work has stopped. */
  public Worker onRevoked(Consumer<List<String>> callback) {
    events.onRevoked = callback;
    return this;
  }

  /** Runs once per outage, when a heartbeat reaches no leader. */
  public Worker onLeaderLost(Runnable callback) {
    events.onLeaderLost = callback;
    return this;
  }

  /**
   * Replaces the kill, and gets the shards whose work has outlived the lease. Another worker may
   * then work on them AT THE SAME TIME, so all writes must be fenced with the owner epoch.
   */
  public Worker onLeaseExpired(Consumer<List<String>> callback) {
    events.onLeaseExpired = callback;
    return this;
  }

  /** The sorted ids of the shards on which this process may work now. */
  public List<String> shards() {
    var current = member;
    return current == null ? List.of() : current.shardIds();
  }

  /** The shard, if its work runs here under that epoch. Otherwise reject the call. */
  public Optional<Shard> shard(String id, long ownerEpoch) {
    return Optional.ofNullable(member).map(current -> current.routeTo(id, ownerEpoch));
  }

  public Status status() {
    var current = member;
    return new Status(
        current == null ? stateWithoutMember : current.state(),
        hasJoined && (!hasFailed || hasSucceeded),
        events.lastError);
  }

  /**
   * Works until stop is done, and then hands all shards over. Work continues for up to drain_ms
   * while the cluster moves them.
   *
   * @throws RosterException if the settings are rejected, or another worker takes the name
   */
  public void runUntil(CompletableFuture<?> stop) throws Exception {
    stateWithoutMember = Status.State.JOINING;
    try {
      for (boolean wasMember = false; !stop.isDone(); wasMember = true) {
        member = new Member(this);
        member.runSession(stop, wasMember);
        member = null;
        if (!stop.isDone()) Thread.sleep(Member.BACKOFF_MS);
      }
      stateWithoutMember = Status.State.STOPPED;
    } catch (Exception error) {
      events.lastError = error;
      stateWithoutMember = Status.State.FAILED;
      throw error;
    } finally {
      member = null;
      events.awaitCallbacks();
    }
  }

  /** Works until a signal such as SIGTERM. */
  public void run() throws Exception {
    CompletableFuture<Void> stop = new CompletableFuture<>(), ended = new CompletableFuture<>();
    Runtime.getRuntime()
        .addShutdownHook(
            new Thread(
                () -> {
                  stop.complete(null);
                  do Watchdog.park(100); // The handover comes first.
                  while (!ended.isDone() && !isExitCalled());
                }));
    try {
      runUntil(stop);
    } finally {
      ended.complete(null);
    }
  }

  long drainMs() {
    return ((Number) options.getOrDefault("drain_ms", 0)).longValue();
  }

  long backMs() {
    return ((Number) options.getOrDefault("back_ms", 0)).longValue();
  }

  /** System.exit() must not wait for the work, which may be its caller. */
  private static boolean isExitCalled() {
    return Thread.getAllStackTraces().values().stream()
        .anyMatch(calls -> Arrays.toString(calls).contains("java.lang.Runtime.exit("));
  }
}
