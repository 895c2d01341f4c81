package roster;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * A shard that a member holds, and the progress of its commits.
 *
 * <p>The member's lock guards all fields that are neither final nor volatile. A name that ends in
 * "Seq" is the sequence number of a heartbeat.
 */
final class OwnedShard implements Shard {
  final Failures failures = new Failures();
  final Activity activity = new Activity();
  volatile boolean wasPaused; // during the running call, which a new lease does not resume
  volatile boolean isFinished;
  volatile Double load; // null unless reported
  volatile Long lag; // null unless reported
  volatile Long timeLagMs; // null unless reported
  long finishSeq; // the last heartbeat that has carried a finish
  long restartAtMs;
  long droppedAtMs = Clock.NEVER;
  boolean isOverdue;
  Stalls.Stall lastStall; // null until the work stalls

  private final Member member;
  private final String id;
  private final long ownerEpoch;
  private final CountDownLatch dropped = new CountDownLatch(1);

  /** The position, as an entry of a heartbeat's "offsets". It is replaced, but never modified. */
  private volatile Map<String, Object> saved;

  private long savedSeq; // the first heartbeat that can carry the saved offset
  private long sentSeq; // the last one that has carried an offset
  private long ackedSeq; // the last of those that got a response
  private long failedSeq = -1; // the last of those whose commit is not confirmed
  private String rejection; // the reason for failedSeq; null if the shard was lost

  OwnedShard(Member member, String id, Map<String, Object> start) {
    this.member = member;
    this.id = id;
    ownerEpoch = (Long) start.get("owner_epoch");
    saved = start;
  }

  /** Asks the work to stop permanently. */
  void drop() {
    droppedAtMs = Math.min(droppedAtMs, Clock.nowMs());
    dropped.countDown();
  }

  /** Like isMine(), but does not count as activity of the work. */
  boolean mayRun() {
    boolean isDropped = dropped.getCount() == 0;
    if (isDropped || wasPaused || isFinished) {
      return false;
    }
    // The clock comes first. Otherwise a lease that was renewed in time could seem to have paused.
    long nowMs = Clock.nowMs();
    return nowMs < member.lease().stopAtMs();
  }

  boolean hasPendingOffset() {
    return savedSeq > ackedSeq;
  }

  Map<String, Object> offsetEntry() {
    return saved;
  }

  long ackedSeq() {
    return ackedSeq;
  }

  void offsetSent(long seq) {
    sentSeq = seq;
  }

  boolean wasOffsetSentIn(long seq) {
    return sentSeq == seq;
  }

  /** The heartbeat has succeeded, so an offset that it has carried need not be sent again. */
  void acknowledged(long seq) {
    if (wasOffsetSentIn(seq)) {
      ackedSeq = seq;
    }
    failures.acknowledged(seq);
  }

  /** The heartbeat got 410. It has delivered its offsets, but nothing confirms their commit. */
  void deliveredUnconfirmed(long seq) {
    if (wasOffsetSentIn(seq)) {
      ackedSeq = seq;
      commitLost(seq);
    }
  }

  void commitRejected(long seq, String reason) {
    failedSeq = seq;
    rejection = reason;
  }

  void commitLost(long seq) {
    failedSeq = seq;
    rejection = null;
  }

  @Override
  public String id() {
    return id;
  }

  @Override
  public long ownerEpoch() {
    return ownerEpoch;
  }

  @Override
  public long offset() {
    return (Long) saved.getOrDefault("offset", 0L);
  }

  @Override
  public String text() {
    return (String) saved.getOrDefault("text", "");
  }

  @Override
  public Optional<Instant> time() {
    return Optional.ofNullable((Long) saved.get("time")).map(Instant::ofEpochMilli);
  }

  @Override
  public boolean isMine() {
    activity.called();
    return mayRun();
  }

  @Override
  public boolean sleep(Duration duration) throws InterruptedException {
    long endMs = Clock.nowMs() + Clock.toMs(duration);
    activity.beginSleep();
    try {
      while (mayRun() && Clock.nowMs() < endMs) {
        // Nothing signals that the lease runs out, so wake up in time to check.
        long wakeAtMs = Math.min(endMs, member.lease().stopAtMs());
        dropped.await(wakeAtMs - Clock.nowMs(), TimeUnit.MILLISECONDS);
      }
    } finally {
      activity.endWait();
    }
    return mayRun();
  }

  @Override
  public void save(Checkpoint checkpoint) {
    activity.called();
    long maxBytes = member.context.maxMetadataBytes;
    if (checkpoint.metadataBytes() > maxBytes) {
      throw new IllegalArgumentException("text and time must fit into " + maxBytes + " bytes");
    }
    var entry = new HashMap<String, Object>();
    entry.put("owner_epoch", ownerEpoch);
    entry.put("offset", checkpoint.offset());
    if (!checkpoint.text().isEmpty()) {
      entry.put("text", checkpoint.text());
    }
    checkpoint.time().ifPresent(time -> entry.put("time", time.toEpochMilli()));

    synchronized (member) {
      if (checkpoint.offset() > offset()) {
        member.context.hasSucceeded = true;
      }
      failures.saved(checkpoint.offset());
      saved = entry;
      savedSeq = member.nextSeq();
      if (!equals(member.heldShard(id))) {
        // The shard was released, so no heartbeat will carry this offset.
        commitLost(savedSeq);
      }
    }
  }

  @Override
  public void saveCursor(String cursor) {
    synchronized (member) {
      save(Checkpoint.of(offset()).next(cursor));
    }
  }

  @Override
  public void saveCursor(String cursor, Instant time) {
    synchronized (member) {
      save(Checkpoint.of(offset()).next(cursor).withTime(time));
    }
  }

  @Override
  public void flush() throws InterruptedException {
    synchronized (member) {
      long seq = savedSeq;
      member.wakeup();
      awaitOutcome(seq);
      boolean hasFailed = failedSeq >= seq;
      if (hasFailed && rejection != null) {
        throw new OffsetRejectedException(id, rejection);
      }
      if (hasFailed || ackedSeq < seq) {
        throw new ShardLostException(id);
      }
    }
  }

  private void awaitOutcome(long seq) throws InterruptedException {
    activity.beginWait();
    try {
      while (Math.max(ackedSeq, failedSeq) < seq && member.lease().permitsWork()) {
        TimeUnit.MILLISECONDS.timedWait(member, member.lease().stopAtMs() - Clock.nowMs());
      }
    } finally {
      activity.endWait();
    }
  }

  @Override
  public void finish() {
    activity.called();
    // With the lock, a new lease is not seen before wasPaused.
    synchronized (member) {
      if (member.isRunning(id) && mayRun()) {
        isFinished = true;
      }
      if (isFinished) {
        return;
      }
    }
    var message =
        "the finish of %s is ignored: its work has ended or was told to stop;"
            + " the next call must find the end again";
    member.context.events.warn(message.formatted(id));
  }

  @Override
  public void reportLoad(double load) {
    activity.called();
    this.load = Double.isFinite(load) ? load : null;
  }

  @Override
  public void reportLag(long lag) {
    activity.called();
    this.lag = Math.max(lag, 0);
  }

  @Override
  public void reportTimeLag(Duration lag) {
    activity.called();
    timeLagMs = Clock.toMs(lag);
  }

  @Override
  public String toString() {
    return id;
  }
}
