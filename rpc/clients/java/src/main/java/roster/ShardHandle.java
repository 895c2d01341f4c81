package roster;

import java.time.Duration;
import java.time.Instant;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/**
 * What the application has of an {@link OwnedShard}: the argument of the work, or a hold. All
 * handles of a shard share its position, but each is told to stop on its own.
 */
abstract class ShardHandle implements Shard {
  final Member member;
  final OwnedShard shard;
  final StopSignal stop;
  final Activity activity = new Activity(); // Only that of the work is checked for stalls.

  /** What has been logged about its slow stop. The member's lock guards it. */
  final Set<SlowStops.Effect> warnings = EnumSet.noneOf(SlowStops.Effect.class);

  ShardHandle(Member member, OwnedShard shard) {
    this.member = member;
    this.shard = shard;
    stop = new StopSignal(shard.lease());
  }

  /** Sets the position. The caller holds the member's lock. */
  abstract void store(Position position);

  /** Finishes the shard, unless it is too late for that. The caller holds the member's lock. */
  abstract void finishIfRunning();

  @Override
  public String id() {
    return shard.id;
  }

  @Override
  public long ownerEpoch() {
    return shard.ownerEpoch;
  }

  @Override
  public long offset() {
    return shard.offset();
  }

  @Override
  public String text() {
    return (String) shard.offsetEntry().getOrDefault("text", "");
  }

  @Override
  public Optional<Instant> timestamp() {
    return Optional.ofNullable((Long) shard.offsetEntry().get("timestamp_ms"))
        .map(Instant::ofEpochMilli);
  }

  @Override
  public boolean isMine() {
    activity.called();
    return !stop.isRaised();
  }

  @Override
  public boolean sleep(Duration duration) throws InterruptedException {
    activity.beginWait();
    try {
      stop.await(Clock.nowMs() + Clock.toMs(duration));
    } finally {
      activity.endWait();
    }
    return !stop.isRaised();
  }

  @Override
  public void save(Position position) {
    activity.called();
    long maxBytes = member.context.textMaxBytes;
    if (position.storedTextBytes() > maxBytes) {
      throw new IllegalArgumentException("text and timestamp must fit into " + maxBytes + " bytes");
    }
    synchronized (member) {
      store(position);
    }
  }

  @Override
  public void saveCursor(String cursor) {
    synchronized (member) {
      save(Position.of(offset()).next(cursor));
    }
  }

  @Override
  public void saveCursor(String cursor, Instant timestamp) {
    synchronized (member) {
      save(Position.of(offset()).next(cursor).withTimestamp(timestamp));
    }
  }

  @Override
  public void flush() throws InterruptedException {
    activity.beginWait();
    try {
      synchronized (member) {
        shard.flush();
      }
    } finally {
      activity.endWait();
    }
  }

  @Override
  public void finish() {
    activity.called();
    synchronized (member) {
      if (member.isLeaving()) {
        // Work that outlasts a hold may have left its loop at the application's own signal.
        stop.raise();
      }
      finishIfRunning();
      if (shard.isFinished) {
        return;
      }
    }
    var message =
        "the finish of %s is ignored: its work has ended or was told to stop;"
            + " the next call must find the end again";
    member.context.events.warnNow(message.formatted(id()), null);
  }

  @Override
  public void reportLoad(double load) {
    activity.called();
    shard.load = Double.isFinite(load) ? load : null;
  }

  @Override
  public void reportLag(long lag) {
    activity.called();
    shard.lag = Math.max(lag, 0);
  }

  @Override
  public void reportTimeLag(Duration lag) {
    activity.called();
    shard.timeLagMs = Clock.toMs(lag);
  }

  @Override
  public String toString() {
    return id();
  }
}
