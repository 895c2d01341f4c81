package roster;

/** The cluster has rejected an offset from the shard's owner, such as one below the stored one. */
public final class OffsetRejectedException extends RosterException {
  private static final long serialVersionUID = 1;

  /** Creates an exception for the shard with this id. */
  public OffsetRejectedException(String shardId, String reason) {
    super("the offset of " + shardId + " was rejected: " + reason, null);
  }
}
