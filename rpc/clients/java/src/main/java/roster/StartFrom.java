package roster;

/** Where a group starts in a topic for which it has no offsets. */
public enum StartFrom {
  /** At offset 0. */
  EARLIEST,
  /**
   * At the reported end of each shard. A stream's shards get the time of the group's start as their
   * {@link Shard#startTimestamp}.
   */
  LATEST
}
