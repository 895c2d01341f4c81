package roster;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/**
 * A shard that this process owns, under one owner epoch. All methods are thread-safe.
 *
 * <p>For unit tests, use {@link roster.testing.FakeShard}. Do not implement this interface, since
 * it may gain methods.
 */
public interface Shard {
  /** Returns the id, which has the form {@code topic/name}. */
  String id();

  /** Returns the name of the shard's topic. */
  default String topic() {
    return id().split("/")[0];
  }

  /** Returns the shard's name within its topic, or its partition number. */
  default String name() {
    return id().split("/")[1];
  }

  /** Returns a fencing token, which grows with each owner. Pass it with each external write. */
  long ownerEpoch();

  /** Returns the last offset that this or an earlier owner has saved, or 0. */
  long offset();

  /** Returns the text that was saved with the offset, or an empty string. */
  String text();

  /** Returns the time that was saved with the offset, if any. */
  Optional<Instant> timestamp();

  /** Returns the text, unless it is empty. A reader of a stream continues after this cursor. */
  default Optional<String> cursor() {
    return Optional.of(text()).filter(text -> !text.isEmpty());
  }

  /**
   * Returns the time at which a reader of a stream begins. It is empty if there is a cursor.
   * Without either, the reader begins at the oldest record.
   */
  default Optional<Instant> startTimestamp() {
    return timestamp().filter(time -> cursor().isEmpty());
  }

  /**
   * Returns whether the work may go on. Ask before each unit of work; if not, save and return. It
   * stays false for the rest of this call of the work, or of this {@link Hold}.
   */
  boolean isMine();

  /**
   * Sleeps, but wakes early when the work must stop. Work that waits here is never stalled.
   *
   * @return the same as {@link #isMine}
   * @throws InterruptedException if the thread is interrupted, which the library never does
   */
  boolean sleep(Duration duration) throws InterruptedException;

  /**
   * Saves an offset without text or time, which says that everything before it is done. See {@link
   * #save(Position)}.
   */
  default void save(long offset) {
    save(Position.of(offset));
  }

  /**
   * Saves an offset with a text, which says that everything before it is done. See {@link
   * #save(Position)}.
   */
  default void save(long offset, String text) {
    save(Position.of(offset).withText(text));
  }

  /**
   * Sets the position to resume from, without waiting. The next heartbeat commits it, before any
   * handover.
   *
   * <p><strong>A save says that everything before it is done.</strong> If several threads process
   * one shard's records, save only the end of the finished prefix. If each thread saved after its
   * own record, a crash would skip a slower, earlier one. The guide {@code docs/guides/records.md}
   * has a recipe.
   *
   * @throws IllegalArgumentException if the text exceeds the cluster's limit
   */
  void save(Position position);

  /**
   * Saves the cursor of the last processed record as the text, and raises the offset by one. See
   * {@link #save(Position)}.
   *
   * <p><strong>This says that all earlier records are done, too.</strong> With concurrent threads,
   * save only the cursor at the end of the finished prefix, as in {@code docs/guides/records.md}.
   *
   * @throws IllegalArgumentException if the cursor is empty, or exceeds the cluster's limit
   */
  void saveCursor(String cursor);

  /**
   * Saves a cursor with the time of its record, which says that all earlier records are done, too.
   * See {@link #saveCursor(String)}.
   */
  void saveCursor(String cursor, Instant timestamp);

  /**
   * Waits until the saved position is committed. This also works during a handover.
   *
   * @throws ShardLostException if the shard or the lease was lost before the commit was confirmed
   * @throws OffsetRejectedException if the cluster has rejected the position
   * @throws InterruptedException if the thread is interrupted
   */
  void flush() throws InterruptedException;

  /**
   * Says that the group has read the shard to its end, so that its children can be assigned. Return
   * afterwards. If the cluster rejects it, the work counts as failed and is called again.
   *
   * <p>Once {@link #isMine} is false, it is ignored and logged: the work may have left its loop
   * only because it had to stop. Its saves count, and the next call finds the end again.
   */
  void finish();

  /**
   * Reports the shard's load for balancing, in a unit common to the group. A value that is not
   * finite withdraws the report.
   */
  void reportLoad(double load);

  /** Reports by how many offsets the work is behind. A negative lag counts as 0. */
  void reportLag(long lag);

  /**
   * Reports by how much time the work is behind. Report zero after catching up. A negative lag
   * counts as zero.
   */
  void reportTimeLag(Duration lag);
}
