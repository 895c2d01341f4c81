package roster;

import java.time.Instant;
import java.util.Map;
import java.util.Optional;

/** A shard that may move here. Another worker still owns it, so only read. */
public final class IncomingShard {
  private final String id;
  private final Map<String, Object> entry;
  volatile boolean isWanted = true;

  IncomingShard(String id, Object entry) {
    this.id = id;
    this.entry = Json.object(entry);
  }

  /** Returns the id, which has the form {@code topic/name}. */
  public String id() {
    return id;
  }

  /** Returns the name of the shard's topic. */
  public String topic() {
    return id.split("/")[0];
  }

  /** Returns the shard's name within its topic, or its partition number. */
  public String name() {
    return id.split("/")[1];
  }

  /** Returns the offset shortly before the preparation. The work may begin at a later one. */
  public long offset() {
    return (Long) entry.getOrDefault("offset", 0L);
  }

  /** Returns the text that was saved with the offset, or an empty string. */
  public String text() {
    return (String) entry.getOrDefault("text", "");
  }

  /** Returns the {@linkplain Shard#cursor cursor} at that time, if any. */
  public Optional<String> cursor() {
    return Optional.of(text()).filter(text -> !text.isEmpty());
  }

  /**
   * Returns the {@linkplain Shard#startTimestamp start time}, which is empty if there is a cursor.
   */
  public Optional<Instant> startTimestamp() {
    if (cursor().isPresent()) {
      return Optional.empty();
    }
    return Optional.ofNullable((Long) entry.get("timestamp_ms")).map(Instant::ofEpochMilli);
  }

  /** Returns the address of the current owner, if it has one. */
  public Optional<String> ownerAddress() {
    return Optional.ofNullable((String) entry.get("address"));
  }

  /** Returns whether the preparation is still wanted. If it is false, return or throw soon. */
  public boolean isPending() {
    return isWanted;
  }
}
