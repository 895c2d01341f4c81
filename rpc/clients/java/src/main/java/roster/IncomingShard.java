package roster;

import java.util.Map;

/** A shard that is planned to move here. Another worker still owns it, so only read. */
public final class IncomingShard {
  private final String id;
  private final Map<String, Object> entry;
  volatile boolean isAnnounced = true;

  IncomingShard(String id, Object entry) {
    this.id = id;
    this.entry = Json.object(entry);
  }

  /** "topic/name" */
  public String id() {
    return id;
  }

  public String topic() {
    return id.split("/")[0];
  }

  public String name() {
    return id.split("/")[1];
  }

  /** As committed when the shard was announced. The work may begin at a later offset. */
  public long offset() {
    return (Long) entry.getOrDefault("offset", 0L);
  }

  public String text() {
    return (String) entry.getOrDefault("text", "");
  }

  /** Null if the owner has no address. */
  public String ownerAddress() {
    return (String) entry.get("address");
  }

  /** Whether the move still waits for the preparation. If it is false, return soon. */
  public boolean isPending() {
    return isAnnounced;
  }
}
