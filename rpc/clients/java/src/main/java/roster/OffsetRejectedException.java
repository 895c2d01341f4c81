package roster;

/** The cluster has rejected an offset, such as one below the stored one, or a finish. */
public final class OffsetRejectedException extends RosterException {
  private static final long serialVersionUID = 1;

  /** Creates an exception for the shard with this id. */
  public OffsetRejectedException(String shardId, String reason) {
    this("the offset of " + shardId + " was rejected: " + reason);
  }

  OffsetRejectedException(String message) {
    super(message, null);
  }
}
