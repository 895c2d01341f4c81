package roster;

import static roster.Nodes.MAX_WAIT_MS;
import static roster.Nodes.TIMEOUT_MS;
import static roster.Watchdog.now;
import static roster.Watchdog.spawn;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import roster.Nodes.Response;

/** A member implements the client rules in docs/reference/workers.md. */
final class Member {
  static final int BACKOFF_MS = 1000;
  private static final int MAX_FAILURES = 100; // per heartbeat, to bound its size
  private static final int MAX_OFFSETS_BYTES = 512 * 1024; // likewise
  private static final int FINAL_COMMIT_MS = 10_000;
  private static final int MAX_GRACE_MS = 5000, MONITOR_INTERVAL_MS = 50;

  /** The outcome of a long poll that wakeup() has ended. */
  private static final Response ABANDONED = new Response(503, Map.of());

  private static final String PROCESS = hostName() + ":" + ProcessHandle.current().pid();

  final Worker worker;
  private final Events events;
  private final String path;
  private final Watchdog watchdog;
  private final Warmup warmup = new Warmup(this);
  private final Health health = new Health(this);
  private long drainEnd; // 0 unless it is draining
  final Map<String, Shard> shards = new HashMap<>();
  private final Map<String, Thread> running = new HashMap<>();
  private Map<String, Object> lastResponse = Map.of(), assignment = Map.of();
  private boolean isLeaving, isUrgent, hasLeader, hasJoined;
  private CompletableFuture<Response> longPoll;
  long sentSeq, ackedSeq;
  volatile long stopAt, leaseEnd;
  private long graceMs; // Work is overdue this long after it was asked to stop.

  Member(Worker worker) throws Exception {
    this.worker = worker;
    events = worker.events;
    path = "/v1/groups/%s/members/%s".formatted(Nodes.quote(worker.group), UUID.randomUUID());
    watchdog = new Watchdog(path + "?back_ms=" + worker.backMs(), worker.nodes);
  }

  /** Returns when the membership and all its work have ended. */
  void runSession(CompletableFuture<?> stop, boolean wasMember) throws Exception {
    hasJoined = wasMember;
    stop.whenComplete((result, error) -> drain());
    var monitor = spawn(this::monitorLease);
    try {
      updateWatchdog();
      while (!isDone()) {
        var response = heartbeat();
        int status = response.status();
        hasJoined |= status == 200;
        if (status == 200 || status == 503) continue;
        var error = new RosterException(response);
        boolean isRetriable =
            Set.of(404, 409, 410, 429).contains(status)
                || Set.of(401, 403).contains(status) && hasJoined;
        if (!isRetriable || "FENCED_INSTANCE_ID".equals(error.error)) throw error;
        events.lastError = error;
        events.warn("a heartbeat was rejected: " + response, null);
        if (status == 410) break;
        Thread.sleep(BACKOFF_MS);
      }
    } finally {
      synchronized (this) {
        stopAt = Math.min(stopAt, now());
        leave();
        while (!running.isEmpty()) wait();
      }
      try {
        commitFinalOffsets();
      } finally {
        monitor.interrupt();
        synchronized (this) {
          events.revoked(shards.keySet());
          shards.clear();
        }
        watchdog.close(Math.max(leaseEnd - now(), BACKOFF_MS));
        synchronized (this) {
          warmup.close();
        }
        events.info("left");
      }
    }
  }

  /** Offsets are committed even after 410, while the lease lasts. */
  private void commitFinalOffsets() throws Exception {
    for (long deadline = now() + FINAL_COMMIT_MS; !isDone() && now() < deadline; ) {
      int status = heartbeat().status();
      boolean isRejected = Set.of(401, 403, 404, 409, 429).contains(status);
      if (!isRejected && !Set.of(200, 410, 503).contains(status)) return;
      synchronized (this) {
        for (var shard : shards.values()) {
          if (status != 410 || shard.sentSeq != sentSeq) continue;
          shard.ackedSeq = shard.rejectedSeq = sentSeq; // Delivered, but unconfirmed.
        }
        if (shards.values().stream().noneMatch(Shard::hasPendingOffset)) return;
      }
      if (isRejected) Thread.sleep(BACKOFF_MS);
    }
  }

  synchronized List<String> shardIds() {
    return shards.values().stream().filter(Shard::mayRun).map(Shard::id).sorted().toList();
  }

  synchronized Shard routeTo(String id, long ownerEpoch) {
    var shard = running.containsKey(id) ? shards.get(id) : null;
    if (shard == null || shard.ownerEpoch() != ownerEpoch || !shard.mayRun()) return null;
    shard.isRouted = true;
    return shard;
  }

  synchronized Status.State state() {
    if (isLeaving) return Status.State.LEAVING;
    if (ackedSeq == 0) return Status.State.JOINING;
    return now() < stopAt ? Status.State.ACTIVE : Status.State.PAUSED;
  }

  /** Reports work that is slow to stop or outlasts the lease, and ends a drain in time. */
  private void monitorLease() {
    for (long reportedEnd = 0; !Thread.interrupted(); Watchdog.park(MONITOR_INTERVAL_MS)) {
      synchronized (this) {
        long time = now();
        reportOverdue(time);
        if (0 < drainEnd && drainEnd <= time && !isLeaving) leave();
        if (reportedEnd < leaseEnd && leaseEnd <= time) {
          reportedEnd = leaseEnd;
          events.leaseExpired(running.keySet());
        }
      }
    }
  }

  private void reportOverdue(long time) {
    var overdue = new HashMap<String, Thread>();
    running.forEach(
        (id, thread) -> {
          var shard = shards.get(id);
          boolean isOverdue = time - graceMs >= Math.min(shard.droppedAt, stopAt);
          if (isOverdue && !shard.isOverdue) overdue.put(id, thread);
          shard.isOverdue = isOverdue;
        });
    events.overdue(overdue);
  }

  private synchronized boolean isDone() {
    return isLeaving && (shards.isEmpty() || now() >= leaseEnd);
  }

  /** Keeps working until the shards have moved, or for drain_ms. Then it leaves. */
  private synchronized void drain() {
    if (worker.drainMs() > 0 && !shards.isEmpty()) {
      drainEnd = now() + Math.min(worker.drainMs(), Long.MAX_VALUE / 2); // no overflow
      wakeup();
    } else {
      leave();
    }
  }

  private synchronized void leave() {
    isLeaving = true;
    for (var shard : shards.values()) shard.drop();
    wakeup();
    notifyAll();
  }

  /** Abandons the current long poll, so that the next heartbeat is sent at once. */
  synchronized void wakeup() {
    isUrgent = true;
    if (longPoll != null) longPoll.complete(ABANDONED);
  }

  private Response heartbeat() throws Exception {
    long sent = now();
    var response = send(sent).get();
    if (response.status() == 200) applyResponse(response, sent);
    else wakeup();
    if (response.status() == 503 && !ABANDONED.equals(response)) {
      events.lastError = new RosterException(response);
      if (hasLeader) events.leaderLost(response);
      hasLeader = false;
    }
    return response;
  }

  /** Fills offsets, the least recently committed first. Returns the ids that did not fit. */
  private List<String> selectOffsets(Map<String, Object> offsets) {
    var pending =
        shards.values().stream()
            .filter(Shard::hasPendingOffset)
            .sorted(Comparator.comparingLong(shard -> shard.ackedSeq))
            .toList();
    int bytes = 0;
    for (var shard : pending) {
      var entry = Json.write(Map.of(shard.id(), shard.saved));
      bytes += entry.getBytes(StandardCharsets.UTF_8).length;
      if (bytes > MAX_OFFSETS_BYTES) break;
      offsets.put(shard.id(), shard.saved);
      shard.sentSeq = sentSeq + 1;
    }
    return pending.stream().skip(offsets.size()).map(Shard::id).toList();
  }

  private synchronized CompletableFuture<Response> send(long sent) {
    var offsets = new HashMap<String, Object>();
    var deferred = selectOffsets(offsets);
    long leftMs = Math.min(Math.max(stopAt - sent, 0), 2 * MAX_WAIT_MS);
    long waitMs = isUrgent || !deferred.isEmpty() ? 0 : leftMs / 2;
    long timeoutMs = leftMs > 0 ? waitMs + Math.max(leftMs / 4, 1000) : TIMEOUT_MS;

    Map<String, Object> finished = new HashMap<>(),
        load = new HashMap<>(),
        failures = new HashMap<>(),
        heartbeat = new HashMap<>(worker.options),
        released = new HashMap<>(Json.object(lastResponse.get("release")));
    shards.forEach(
        (id, shard) -> {
          if (shard.isFinished && !running.containsKey(id)) finished.put(id, shard.ownerEpoch());
          if (shard.load != null) load.put(id, shard.load);
          if (shard.failures.mustReport && failures.size() < MAX_FAILURES) {
            failures.put(id, shard.failures.report(shard.ownerEpoch(), sentSeq + 1));
          }
        });
    released.keySet().removeAll(running.keySet());
    deferred.forEach(released::remove);
    deferred.forEach(finished::remove);
    heartbeat.remove("back_ms");
    heartbeat.remove("drain_ms");
    if (drainEnd > 0) heartbeat.put("draining", true);
    warmup.report(heartbeat);
    health.reportLag(heartbeat);
    health.reportStalls(
        heartbeat, running, (Long) lastResponse.getOrDefault("stall_ms", Health.DEFAULT_STALL_MS));
    heartbeat.put("rejoin", hasJoined);
    if (worker.formerCluster != null) heartbeat.put("former_cluster", worker.formerCluster);
    heartbeat.putAll(
        Map.of(
            "topics",
            worker.topics,
            "wait_ms",
            waitMs,
            "version",
            sent < leaseEnd ? lastResponse.get("version") : 0,
            "leaving",
            isLeaving && worker.backMs() == 0,
            "process",
            PROCESS,
            "failures",
            failures,
            "offsets",
            offsets,
            "released",
            released,
            "finished",
            finished,
            "load",
            load));

    var response =
        CompletableFuture.supplyAsync(
            () -> worker.nodes.heartbeat(path, heartbeat, (int) timeoutMs), Watchdog::spawn);
    longPoll = waitMs > 0 ? response : null;
    isUrgent = !deferred.isEmpty();
    sentSeq++;
    return response;
  }

  private synchronized void applyResponse(Response response, long sent) {
    lastResponse = response.result();
    leaseEnd = sent + (Long) lastResponse.get("valid_ms");
    stopAt = leaseEnd - (leaseEnd - sent) / 3;
    graceMs = Math.min((leaseEnd - stopAt) / 2, MAX_GRACE_MS);
    if (lastResponse.get("max_text_bytes") instanceof Long limit) worker.maxTextBytes = limit;
    if (Boolean.TRUE.equals(lastResponse.get("has_offsets"))) {
      worker.formerCluster = (String) lastResponse.get("cluster");
    }
    updateWatchdog();
    if (!hasLeader) events.info(ackedSeq == 0 ? "joined" : "reached a leader again");
    hasLeader = worker.hasJoined = true;
    ackedSeq = sentSeq;
    if (drainEnd > 0 && Boolean.TRUE.equals(lastResponse.get("drained"))) leave();
    assignment =
        isLeaving ? Map.of() : Json.object(lastResponse.getOrDefault("shards", assignment));
    var previous = Map.copyOf(shards);
    previous.forEach(this::stopIfLost);
    events.revoked(notHeld(previous.keySet()));
    events.assigned(notHeld(assignment.keySet()));
    warmup.update(
        isLeaving ? Map.of() : Json.object(lastResponse.get("prepare")), assignment.keySet());
    assignment.forEach(this::startIfIdle);
    notifyAll();
  }

  private List<String> notHeld(Set<String> ids) {
    return ids.stream().filter(id -> !shards.containsKey(id)).toList();
  }

  private void stopIfLost(String id, Shard shard) {
    if (shard.sentSeq == ackedSeq) shard.ackedSeq = ackedSeq;
    shard.failures.acknowledged(ackedSeq);
    if (shard.failures.hasRunLong()) worker.hasSucceeded = true;
    if (Json.object(lastResponse.get("refused")).get(id) instanceof String why) {
      events.warn("the offset of %s was rejected: %s".formatted(id, why), null);
      shard.rejectedSeq = sentSeq;
      if (!running.containsKey(id)) shard.isFinished = false; // It is sent only then.
    }
    if (Objects.equals(Json.object(assignment.get(id)).get("owner_epoch"), shard.ownerEpoch()))
      return;
    shard.drop();
    if (!running.containsKey(id) && !shard.hasPendingOffset()) shards.remove(id);
  }

  private void startIfIdle(String id, Object start) {
    shards.putIfAbsent(id, new Shard(this, id, start));
    var shard = shards.get(id);
    if (!running.containsKey(id)
        && shard.mayRun()
        && now() >= shard.restartAt
        && warmup.claim(id)) {
      shard.failures.started();
      shard.resetActivity();
      running.put(id, spawn(() -> run(shard)));
    }
  }

  private void run(Shard shard) {
    Thread.currentThread().setName("roster " + shard.id());
    Throwable failure = null;
    try {
      updateWatchdog();
      if (shard.mayRun()) worker.work.on(shard);
    } catch (Throwable error) {
      failure = error;
      events.lastError = error;
      events.warn("the work on %s failed".formatted(shard.id()), error);
    } finally {
      synchronized (this) {
        running.remove(shard.id());
        updateWatchdog();
        boolean wasStopped = !shard.mayRun() && !shard.isFinished;
        if (shard.failures.hasRunLong() || failure == null && !wasStopped) {
          worker.hasSucceeded = true;
        }
        if (failure != null && !wasStopped) worker.hasFailed = true;
        long backoffMs = shard.failures.ended(failure);
        if (!wasStopped) shard.restartAt = now() + backoffMs;
        if (!shard.mayRun() || failure != null) wakeup();
        notifyAll();
      }
    }
  }

  private synchronized void updateWatchdog() {
    boolean mustKill = !running.isEmpty() && events.onLeaseExpired == null;
    watchdog.update(mustKill ? leaseEnd : Long.MAX_VALUE, Events.summarize(running.keySet()));
  }

  /** InetAddress.getLocalHost() would depend on DNS. */
  private static String hostName() {
    try {
      return Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).get(0);
    } catch (IOException notLinux) {
      return System.getenv().getOrDefault("HOSTNAME", "localhost");
    }
  }
}
