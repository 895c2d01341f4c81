package roster.testing;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;
import roster.OffsetRejectedException;
import roster.Position;
import roster.Shard;
import roster.ShardLostException;

/**
 * A shard for a unit test of your work. It needs no server, records what the work does, and does
 * not really sleep. It is thread-safe.
 *
 * <pre>{@code
 * FakeShard shard = new FakeShard("bots/alice").offset(40).revokeAfterSaves(2);
 * work(shard);
 * assertEquals(List.of(Position.of(41), Position.of(42)), shard.saves());
 * }</pre>
 */
public final class FakeShard implements Shard {
  private final String id;
  private final List<Position> saves = new ArrayList<>();
  private final List<Duration> sleeps = new ArrayList<>();
  private long ownerEpoch = 1;
  private Position saved = Position.of(0);
  private Position flushed = saved;
  private int maxSaves = Integer.MAX_VALUE;
  private int maxSleeps = Integer.MAX_VALUE;
  private boolean isRevoked;
  private boolean isLost;
  private boolean isFinished;
  private OptionalDouble load = OptionalDouble.empty();
  private OptionalLong lag = OptionalLong.empty();
  private Optional<Duration> timeLag = Optional.empty();

  /**
   * Creates a shard at offset 0, with the owner epoch 1.
   *
   * @throws IllegalArgumentException unless the id has the form {@code topic/name}
   */
  public FakeShard(String id) {
    if (!id.matches("[^/]+/[^/]+")) {
      throw new IllegalArgumentException("the id must have the form topic/name: " + id);
    }
    this.id = id;
  }

  /** Sets the offset that the previous owner has left, and returns this shard. */
  public FakeShard offset(long offset) {
    return position(Position.of(offset));
  }

  /** Sets the position that the previous owner has left, and returns this shard. */
  public synchronized FakeShard position(Position position) {
    saved = position;
    flushed = position;
    return this;
  }

  /** Revokes the shard once the work has saved this many times, and returns this shard. */
  public synchronized FakeShard revokeAfterSaves(int count) {
    maxSaves = count;
    return this;
  }

  /** Revokes the shard once the work has slept this many times, and returns this shard. */
  public synchronized FakeShard revokeAfterSleeps(int count) {
    maxSleeps = count;
    return this;
  }

  /** Asks the work to stop, as in a handover. It can still save and flush. */
  public synchronized void revoke() {
    isRevoked = true;
  }

  /** Asks the work to stop, as when the lease is lost. A flush of a new position then throws. */
  public synchronized void lose() {
    isRevoked = true;
    isLost = true;
  }

  synchronized boolean isLost() {
    return isLost;
  }

  /** Returns all saves, in order. */
  public synchronized List<Position> saves() {
    return List.copyOf(saves);
  }

  /** Returns the position at the last successful flush, or else the one at the start. */
  public synchronized Position flushed() {
    return flushed;
  }

  /** Returns the durations of all sleeps, in order. */
  public synchronized List<Duration> sleeps() {
    return List.copyOf(sleeps);
  }

  /** Returns whether the work has called {@link #finish} before the shard was revoked or lost. */
  public synchronized boolean isFinished() {
    return isFinished;
  }

  /** Returns the last reported load, if any. */
  public synchronized OptionalDouble load() {
    return load;
  }

  /** Returns the last reported lag, if any. */
  public synchronized OptionalLong lag() {
    return lag;
  }

  /** Returns the last reported time lag, if any. */
  public synchronized Optional<Duration> timeLag() {
    return timeLag;
  }

  /** Sets the owner epoch, and returns this shard. */
  public synchronized FakeShard ownerEpoch(long epoch) {
    ownerEpoch = epoch;
    return this;
  }

  @Override
  public synchronized long ownerEpoch() {
    return ownerEpoch;
  }

  @Override
  public String id() {
    return id;
  }

  @Override
  public synchronized long offset() {
    return saved.offset();
  }

  @Override
  public synchronized String text() {
    return saved.text();
  }

  @Override
  public synchronized Optional<Instant> timestamp() {
    return saved.timestamp();
  }

  @Override
  public synchronized boolean isMine() {
    boolean isWithinLimits = saves.size() < maxSaves && sleeps.size() < maxSleeps;
    return isWithinLimits && !isRevoked && !isFinished;
  }

  /** Records the duration, and returns {@link #isMine} at once. */
  @Override
  public synchronized boolean sleep(Duration duration) throws InterruptedException {
    // This lets a test's timeout end work that is never revoked.
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    sleeps.add(duration);
    return isMine();
  }

  @Override
  public synchronized void save(Position position) {
    int maxBytes = Position.DEFAULT_TEXT_MAX_BYTES;
    if (position.storedTextBytes() > maxBytes) {
      throw new IllegalArgumentException("text and timestamp must fit into " + maxBytes + " bytes");
    }
    saved = position;
    saves.add(position);
  }

  @Override
  public synchronized void saveCursor(String cursor) {
    save(saved.next(cursor));
  }

  @Override
  public synchronized void saveCursor(String cursor, Instant timestamp) {
    save(saved.next(cursor).withTimestamp(timestamp));
  }

  @Override
  public synchronized void flush() {
    if (isLost && !saved.equals(flushed)) {
      throw new ShardLostException(id);
    }
    if (saved.offset() < flushed.offset()) {
      throw new OffsetRejectedException(id, "it is below the stored offset");
    }
    flushed = saved;
  }

  /** Records the finish. If the shard is revoked or lost, it only logs a warning. */
  @Override
  public void finish() {
    finishIf(true);
  }

  /** A hold that has ended is not running, and its finish is ignored. */
  synchronized void finishIf(boolean isRunning) {
    if (isRunning && isMine()) {
      isFinished = true;
    } else if (!isFinished) {
      var message = "the finish of %s is ignored: its work was told to stop".formatted(id);
      System.getLogger("roster").log(Level.WARNING, message);
    }
  }

  @Override
  public synchronized void reportLoad(double load) {
    this.load = Double.isFinite(load) ? OptionalDouble.of(load) : OptionalDouble.empty();
  }

  @Override
  public synchronized void reportLag(long lag) {
    this.lag = OptionalLong.of(Math.max(lag, 0));
  }

  @Override
  public synchronized void reportTimeLag(Duration lag) {
    timeLag = Optional.of(lag.isNegative() ? Duration.ZERO : lag);
  }

  @Override
  public String toString() {
    return id;
  }
}
