package roster;

/**
 * A {@link ShardSource} has returned no names, so the topic was left as it is. To delete all
 * shards, use {@link Client#deleteShards}.
 */
public final class EmptyListException extends RosterException {
  private static final long serialVersionUID = 1;

  EmptyListException(String topic) {
    super("the list of shards for " + topic + " is empty; nothing was deleted", null);
  }
}
