package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.Optional;

/**
 * The position from which the work on a shard resumes.
 *
 * @param offset a number that is not negative, and never decreases
 * @param text any state that goes with the offset, such as a cursor; empty if there is none
 * @param timestamp the time of the record at the offset, which is stored in whole milliseconds
 */
public record Position(long offset, String text, Optional<Instant> timestamp) {
  /** The default of the cluster's setting {@code offset.metadata.max.bytes}. */
  public static final int DEFAULT_TEXT_MAX_BYTES = 4096;

  /**
   * Creates a position.
   *
   * @throws IllegalArgumentException if the offset is negative, the text has a NUL or an unpaired
   *     surrogate, or the time is before 1970
   */
  public Position {
    if (offset < 0) {
      throw new IllegalArgumentException("offset must not be negative");
    }
    if (text.indexOf('\0') >= 0 || !UTF_8.newEncoder().canEncode(text)) {
      throw new IllegalArgumentException("text must have no NUL or unpaired surrogate");
    }
    if (timestamp.isPresent() && timestamp.get().isBefore(Instant.EPOCH)) {
      throw new IllegalArgumentException("timestamp must not be before 1970");
    }
  }

  /** Returns a position without text or time. */
  public static Position of(long offset) {
    return new Position(offset, "", Optional.empty());
  }

  /** Returns a copy with this text. */
  public Position withText(String text) {
    return new Position(offset, text, timestamp);
  }

  /** Returns a copy with this time. */
  public Position withTimestamp(Instant timestamp) {
    return new Position(offset, text, Optional.of(timestamp));
  }

  /**
   * Returns the position at the next offset, with the cursor as its text and without a time.
   *
   * @throws IllegalArgumentException if the cursor is empty
   */
  public Position next(String cursor) {
    if (cursor.isEmpty()) {
      // The next owner would start over.
      throw new IllegalArgumentException("cursor must not be empty");
    }
    return of(offset + 1).withText(cursor);
  }

  /** Returns the stored size of the text and the time, which the cluster limits. */
  public int storedTextBytes() {
    var prefix = timestamp.map(instant -> "ts=" + instant.toEpochMilli() + " ").orElse("");
    return prefix.length() + text.getBytes(UTF_8).length;
  }
}
