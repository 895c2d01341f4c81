package roster;

import java.io.IOException;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * A member of a group, which runs your work for each shard that it owns.
 *
 * <pre>{@code
 * Worker worker = Worker.builder(client, "crew")
 *     .topics("bots")
 *     .work(shard -> {
 *       while (shard.sleep(Duration.ofSeconds(1))) {
 *         shard.save(shard.offset() + 1);
 *       }
 *     })
 *     .build();
 * worker.run();
 * }</pre>
 *
 * <p>Other code, such as a request handler, takes a {@link #hold} on a shard.
 *
 * <p>Call {@link #run} if the worker is the whole program. Otherwise call {@link #start} and {@link
 * #close}. In Spring Boot, {@code roster-spring-boot-starter} calls them. A worker starts only
 * once. All methods are thread-safe.
 */
public final class Worker implements Holder, AutoCloseable {
  /** The application's work on one shard. */
  @FunctionalInterface
  public interface Work {
    /**
     * Runs in a thread of its own, and must return soon after {@link Shard#isMine} has become
     * false. <strong>If it runs past the lease, the process is killed.</strong> If it ends while
     * the shard stays here, it is called again after a backoff.
     *
     * <p>In an ordinary handover, it is told to stop when the shard's last {@link Hold} has ended,
     * so it can then clean up. Without a lease, it is told at the same time as the holds.
     *
     * @throws Exception any failure, which is logged and reported to the cluster
     */
    void run(Shard shard) throws Exception;
  }

  /** Loads or discards the state of a shard that may move here. */
  @FunctionalInterface
  public interface WarmupStep {
    /**
     * Runs in a thread of the library. It never overlaps with the shard's work or holds here. A
     * shard that has waited five seconds for it counts as failing, so that it can move.
     *
     * @throws Exception any failure, which is logged
     */
    void run(IncomingShard shard) throws Exception;
  }

  private static final long EXIT_CHECK_INTERVAL_MS = 100;

  /** How long routers may take to learn of a shard's new owner. */
  private static final Duration ROUTING_GRACE = Duration.ofSeconds(1);

  private final WorkerContext context;
  private final List<PeriodicSync> syncs;
  private final List<Metric> metrics = Metric.allOf(this::status);
  private final CountDownLatch shutdownRequested = new CountDownLatch(1);
  private final CountDownLatch terminated = new CountDownLatch(1);
  private final Object lifecycleLock = new Object();
  private final List<Thread> syncThreads = new ArrayList<>(); // guarded by lifecycleLock
  private volatile Status.State stateWithoutMember = Status.State.CREATED;
  private volatile Member member; // null between memberships
  private volatile RosterException failure;

  private Worker(Builder builder) {
    context = new WorkerContext(builder);
    syncs = List.copyOf(builder.syncs.values());
  }

  /** Returns a builder for a member of the group. The first member creates the group. */
  public static Builder builder(Client client, String group) {
    return new Builder(client, group);
  }

  /**
   * Joins the group in the background, and returns at once. The worker retries through outages, and
   * keeps the JVM alive until it ends. If it fails, that is logged, and reported by {@link
   * #status}, {@link #awaitTermination()} and {@link Builder#onFailure}.
   *
   * @throws IllegalStateException if the worker was started or closed before
   */
  public void start() {
    synchronized (lifecycleLock) {
      if (stateWithoutMember != Status.State.CREATED) {
        throw new IllegalStateException("the worker was started or closed before");
      }
      stateWithoutMember = Status.State.JOINING;
      Log.rememberConfiguration(); // A signal may come before the first queued line is written.
      var thread = new Thread(this::runToTermination, "roster worker " + context.group);
      thread.setDaemon(false);
      thread.start();
      for (var sync : syncs) {
        syncThreads.add(context.threads.spawn("sync", () -> sync.run(context, this::isShutdown)));
      }
    }
  }

  /**
   * Starts the worker, and blocks until it has ended. A signal such as SIGTERM closes it.
   *
   * @throws RosterException if the worker has failed; see {@link #awaitTermination()}
   * @throws InterruptedException if the thread was interrupted, which closes the worker first
   * @throws IllegalStateException if the worker was started or closed before
   */
  public void run() throws InterruptedException {
    var hook = new Thread(this::close, "roster shutdown");
    Runtime.getRuntime().addShutdownHook(hook);
    try {
      start();
      awaitTermination();
    } catch (InterruptedException interrupted) {
      close();
      throw interrupted;
    } finally {
      removeShutdownHook(hook);
    }
  }

  /**
   * Begins to hand all shards over and to leave the group, and returns at once. The work continues
   * for up to the {@linkplain Builder#drainTimeout drain timeout}. Further calls do nothing.
   */
  public void shutdown() {
    synchronized (lifecycleLock) {
      shutdownRequested.countDown();
      syncThreads.forEach(Thread::interrupt);
      if (stateWithoutMember == Status.State.CREATED) {
        stateWithoutMember = Status.State.STOPPED;
        terminated.countDown();
      }
    }
    var current = member;
    if (current != null) {
      current.shutdown();
    }
  }

  /**
   * Waits until the worker, its work, its holds and its callbacks have ended. Do not call it from
   * those.
   *
   * @throws NameTakenException if another worker has taken this one's name
   * @throws RequestException if the cluster has rejected the settings or the first credentials
   * @throws RosterException if the worker has failed otherwise, as when its watchdog cannot start
   * @throws InterruptedException if the thread is interrupted, which does not affect the worker
   */
  public void awaitTermination() throws InterruptedException {
    awaitTermination(ChronoUnit.FOREVER.getDuration());
  }

  /** Like {@link #awaitTermination()}, but returns false if the timeout passes first. */
  public boolean awaitTermination(Duration timeout) throws InterruptedException {
    if (!terminated.await(Clock.toMs(timeout), TimeUnit.MILLISECONDS)) {
      return false;
    }
    if (failure != null) {
      throw failure;
    }
    return true;
  }

  /**
   * Calls {@link #shutdown}, and waits until the worker has ended. It does not throw the worker's
   * failure. An interrupt does not end the wait, and remains set.
   *
   * <p>It does not wait where that could deadlock: in this worker's work or callbacks, in a thread
   * that has taken a hold that is still open, or once any thread has called {@link System#exit}.
   */
  @Override
  public void close() {
    shutdown();
    if (context.threads.containsCurrent() || holdingThreads().contains(Thread.currentThread())) {
      return;
    }
    boolean wasInterrupted = false;
    do {
      try {
        terminated.await(EXIT_CHECK_INTERVAL_MS, TimeUnit.MILLISECONDS);
      } catch (InterruptedException interrupted) {
        wasInterrupted = true;
      }
    } while (terminated.getCount() > 0 && !SystemExit.isCalled(holdingThreads()));
    if (wasInterrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Returns the sorted ids of the shards on which this process may work now. It only checks: a
   * shard can move right afterwards. To act on one, {@link #hold} it.
   */
  public List<String> shards() {
    return Optional.ofNullable(member).map(Member::shardIds).orElse(List.of());
  }

  @Override
  public Hold hold(String id) {
    return openHold(id, OptionalLong.empty());
  }

  @Override
  public Hold hold(String id, long ownerEpoch) {
    return openHold(id, OptionalLong.of(ownerEpoch));
  }

  /** Returns the worker's current status. {@link HealthHandler} serves it over HTTP. */
  public Status status() {
    var membership =
        Optional.ofNullable(member)
            .map(Member::snapshot)
            .orElseGet(() -> Member.Snapshot.withoutMember(stateWithoutMember));
    boolean isLive = membership.state() != Status.State.FAILED;
    return new Status(
        membership.state(),
        isLive && context.isReady(),
        isLive ? context.unreadyReason() : Optional.empty(),
        Optional.ofNullable(context.events.lastError),
        membership.leaseValid(),
        membership.shards(),
        membership.failing(),
        membership.stalled(),
        context.starts.sum(),
        context.failures.sum(),
        context.heartbeats.sum(),
        context.requestFailureCount.sum(),
        context.contactLossCount.sum());
  }

  /**
   * Returns the worker's metrics, for the application's own registry. Register them once, with the
   * label {@code group}: each reads its current value from {@link #status}. {@link HealthHandler}
   * serves them without a registry.
   */
  public List<Metric> metrics() {
    return metrics;
  }

  /** Returns the name of the worker's group. */
  public String group() {
    return context.group;
  }

  private Hold openHold(String id, OptionalLong ownerEpoch) {
    Objects.requireNonNull(id, "id");
    var current = member;
    if (current == null) {
      throw ShardHold.rejection(id, "this worker is not a member of its group");
    }
    return current.hold(id, ownerEpoch, ShardHold.Origin.ofCaller());
  }

  private List<Thread> holdingThreads() {
    return Optional.ofNullable(member).map(Member::holdingThreads).orElse(List.of());
  }

  private boolean isShutdown() {
    return shutdownRequested.getCount() == 0;
  }

  private void runToTermination() {
    try {
      boolean isRejoin = false;
      while (!isShutdown()) {
        runMembership(isRejoin);
        isRejoin = true;
        shutdownRequested.await(Member.BACKOFF_MS, TimeUnit.MILLISECONDS);
      }
      stateWithoutMember = Status.State.LEAVING;
      awaitRouters();
      stateWithoutMember = Status.State.STOPPED;
    } catch (RosterException error) {
      fail(error);
    } catch (Throwable error) {
      fail(new RosterException("the worker cannot run: " + error, error));
    } finally {
      shutdown(); // After a failure, the syncs are still running.
      context.events.awaitCallbacks();
      LogQueue.SHARED.flush();
      terminated.countDown();
    }
  }

  private void runMembership(boolean isRejoin) throws IOException, InterruptedException {
    context.nodes.resolveAllIfDue();
    try {
      member = new Member(context, isRejoin, this::isShutdown);
    } catch (CancellationException shutDownBeforeJoining) {
      return;
    }
    try {
      // A shutdown() during the start of the watchdog has not seen this member.
      if (isShutdown()) {
        member.shutdown();
      }
      member.run();
    } finally {
      member = null;
    }
  }

  /**
   * The application closes its port when the worker has ended. A call that arrives just then is
   * reset, and its caller may not retry it. Until then, the application can reject it with 421.
   */
  private void awaitRouters() throws InterruptedException {
    var releasedAtNs = context.releasedAtNs;
    if (releasedAtNs != null && context.joinFields.containsKey("address")) {
      long elapsedNs = System.nanoTime() - releasedAtNs;
      TimeUnit.NANOSECONDS.sleep(ROUTING_GRACE.toNanos() - elapsedNs);
    }
  }

  private void fail(RosterException error) {
    failure = error;
    context.events.lastError = error;
    stateWithoutMember = Status.State.FAILED;
    context.events.failed(error);
  }

  private static void removeShutdownHook(Thread hook) {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException ignored) {
      // The JVM is shutting down, and has started the hook.
    }
  }

  /**
   * Configures a {@link Worker}. Only the topics are required.
   *
   * <p>A negative value is an {@link IllegalArgumentException}. The cluster checks its own limits
   * when the worker joins. Callbacks run one at a time and in order, concurrently with the work.
   */
  public static final class Builder {
    final Client client;
    final String group;
    final Map<String, Object> joinFields = new HashMap<>();
    final Map<String, PeriodicSync> syncs = new HashMap<>();
    long drainTimeoutMs;
    long restartTimeoutMs;
    long prepareTimeoutMs = 60_000;
    Work work;
    WarmupStep prepare;
    WarmupStep discard;
    Consumer<List<String>> onAssigned;
    Consumer<List<String>> onRevoked;
    ObjLongConsumer<String> unload;
    Consumer<List<String>> onLeaseExpired;
    Runnable onLeaderLost;
    Consumer<RosterException> onFailure;

    private Builder(Client client, String group) {
      this.client = Objects.requireNonNull(client, "client");
      this.group = Objects.requireNonNull(group, "group");
    }

    /** Sets the topics whose shards the group divides among its members. */
    public Builder topics(String... topics) {
      return topics(List.of(topics));
    }

    /** Sets the topics whose shards the group divides among its members. */
    public Builder topics(Collection<String> topics) {
      if (topics.isEmpty()) {
        throw new IllegalArgumentException("at least one topic is required");
      }
      return joinField("topics", List.copyOf(topics));
    }

    /**
     * Sets what runs for each shard that the worker owns. A worker that only grants {@linkplain
     * Worker#hold holds} needs none.
     */
    public Builder work(Work work) {
      this.work = Objects.requireNonNull(work);
      return this;
    }

    /** Sets an identity that outlasts restarts. A new worker fences the old one of its name. */
    public Builder name(String name) {
      return joinField("name", name);
    }

    /**
     * Sets the address that others get when they look up the owner of a shard. After a shutdown,
     * such a worker ends no earlier than a second after it has released its last shard, so that
     * routers can learn of the new owner before the application closes its port.
     */
    public Builder address(String address) {
      return joinField("address", address);
    }

    /** Sets the rack or zone in which the worker runs. */
    public Builder rack(String rack) {
      return joinField("rack", rack);
    }

    /** Like {@link #labels(Collection)}. */
    public Builder labels(String... labels) {
      return labels(List.of(labels));
    }

    /**
     * Sets what the worker has, such as {@code gpu} or {@code region=eu}. It gets only shards whose
     * requirements are among these labels. {@link #rack} adds the label {@code rack=}.
     *
     * @throws IllegalArgumentException if a label is invalid
     */
    public Builder labels(Collection<String> labels) {
      if (labels.isEmpty()) {
        joinFields.remove("labels"); // Older nodes reject the field.
        return this;
      }
      return joinField("labels", Labels.checked(labels));
    }

    /** Sets the relative capacity for load. The default is 1; with 0 it gets only pinned shards. */
    public Builder capacity(int capacity) {
      if (capacity < 0) {
        throw new IllegalArgumentException("capacity must not be negative");
      }
      return joinField("capacity", capacity);
    }

    /**
     * Sets where the group starts in a topic to which this worker is the first to subscribe. The
     * default is {@link StartFrom#EARLIEST}.
     */
    public Builder startFrom(StartFrom startFrom) {
      return joinField("start_from", startFrom.name().toLowerCase(Locale.ROOT));
    }

    /**
     * Sets how long a silent worker keeps its shards. The default is 10 seconds. In an outage, the
     * work has a little under a third of it to stop.
     */
    public Builder sessionTimeout(Duration timeout) {
      return joinField("session_timeout_ms", toMs("sessionTimeout", timeout));
    }

    /**
     * Sets how long the work and the holds may take to stop in a handover. After that the worker
     * loses its lease, and the process is killed if they still run at its end. By default a
     * handover waits without a limit, except that a worker that is shutting down has 60 seconds.
     */
    public Builder releaseTimeout(Duration timeout) {
      return joinField("release_timeout_ms", toMs("releaseTimeout", timeout));
    }

    /**
     * Sets how long the work may continue after a shutdown, while the cluster moves the shards. By
     * default it stops at once.
     */
    public Builder drainTimeout(Duration timeout) {
      drainTimeoutMs = toMs("drainTimeout", timeout);
      return this;
    }

    /**
     * Sets how long the shards are reserved for the next worker of the same {@link #name}, so that
     * a restart moves nothing. By default they move at once.
     */
    public Builder restartTimeout(Duration timeout) {
      restartTimeoutMs = toMs("restartTimeout", timeout);
      return this;
    }

    /**
     * Sets what loads a shard's state before it moves here. After an error it is called again,
     * until {@link #prepareTimeout}. A shard without a live owner is assigned without this step.
     *
     * <p>In a group with standbys, it also loads copies of other workers' shards, and replaces them
     * with newer ones.
     */
    public Builder prepare(WarmupStep step) {
      prepare = Objects.requireNonNull(step);
      return this;
    }

    /** Sets how long a move waits for {@link #prepare}. The default is 60 seconds. */
    public Builder prepareTimeout(Duration timeout) {
      prepareTimeoutMs = toMs("prepareTimeout", timeout);
      return this;
    }

    /** Sets what follows the last {@link #prepare} if the work does not get its result. */
    public Builder discard(WarmupStep step) {
      discard = Objects.requireNonNull(step);
      return this;
    }

    /**
     * Keeps a topic's shards equal to a list that changes. The worker calls {@link
     * Client#syncShards} at its start, and again after each interval. All members may do so. A
     * failure is logged, and retried after a back-off. A shutdown interrupts the lister. Call this
     * method once for each such topic.
     */
    public Builder syncShards(String topic, Duration interval, ShardLister<String, ?> lister) {
      Objects.requireNonNull(lister, "lister");
      return addSync(topic, interval, sync -> sync.syncNames(lister));
    }

    /** Like {@link #syncShards}, but calls {@link Client#syncNamedShards}. */
    public Builder syncNamedShards(
        String topic, Duration interval, ShardLister<NamedShard, ?> lister) {
      Objects.requireNonNull(lister, "lister");
      return addSync(topic, interval, sync -> sync.syncNamed(lister));
    }

    /** Like {@link #syncShards}, but calls {@link Client#syncStreamShards}. */
    public Builder syncStreamShards(
        String topic, Duration interval, ShardLister<StreamShard, ?> lister) {
      Objects.requireNonNull(lister, "lister");
      return addSync(topic, interval, sync -> sync.syncStream(lister));
    }

    private Builder addSync(String topic, Duration interval, PeriodicSync.Round round) {
      Objects.requireNonNull(topic, "topic");
      long intervalMs = Clock.toMs(interval);
      if (intervalMs == 0) {
        throw new IllegalArgumentException("interval must be at least a millisecond");
      }
      syncs.put(topic, new PeriodicSync(topic, intervalMs, round));
      return this;
    }

    /** Sets a callback for the ids of new shards. */
    public Builder onAssigned(Consumer<List<String>> callback) {
      onAssigned = Objects.requireNonNull(callback);
      return this;
    }

    /** Sets a callback for the ids of shards that were given up, after their work has stopped. */
    public Builder onRevoked(Consumer<List<String>> callback) {
      onRevoked = Objects.requireNonNull(callback);
      return this;
    }

    /**
     * Sets a callback for the id and owner epoch of a shard that this worker has lost for good,
     * after its work and holds have ended. A pause does not call it, so drop the shard's state
     * here. It may overlap with the work under a later owner epoch.
     */
    public Builder unload(ObjLongConsumer<String> callback) {
      unload = Objects.requireNonNull(callback);
      return this;
    }

    /** Sets a callback that runs once per outage, when a heartbeat reaches no leader. */
    public Builder onLeaderLost(Runnable callback) {
      onLeaderLost = Objects.requireNonNull(callback);
      return this;
    }

    /** Sets a callback for the error that ends the worker. Failing work does not end it. */
    public Builder onFailure(Consumer<RosterException> callback) {
      onFailure = Objects.requireNonNull(callback);
      return this;
    }

    /**
     * Replaces the kill of the process with a callback for the shards whose work or hold has
     * outlived their lease. It does not wait for other callbacks. <strong>Another worker may then
     * work on those shards at the same time</strong>, so all writes must be fenced with {@link
     * Shard#ownerEpoch}.
     */
    public Builder onLeaseExpired(Consumer<List<String>> callback) {
      onLeaseExpired = Objects.requireNonNull(callback);
      return this;
    }

    /**
     * Returns a worker that is not started yet. Later changes to the builder do not affect it.
     *
     * @throws IllegalStateException if the topics are missing
     */
    public Worker build() {
      if (!joinFields.containsKey("topics")) {
        throw new IllegalStateException("a worker needs topics()");
      }
      return new Worker(this);
    }

    private Builder joinField(String field, Object value) {
      joinFields.put(field, Objects.requireNonNull(value, field));
      return this;
    }

    private static long toMs(String option, Duration duration) {
      if (duration.isNegative()) {
        throw new IllegalArgumentException(option + " must not be negative");
      }
      return Clock.toMs(duration);
    }
  }
}
