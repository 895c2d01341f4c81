package roster;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;

/**
 * The worker has lost the shard or its lease, so a commit could not be confirmed.
 *
 * <p>Let this exception end the work. Once {@link Shard#isMine} is false, it does not count as a
 * failure, even as the cause of another exception.
 */
public final class ShardLostException extends RosterException {
  private static final long serialVersionUID = 1;

  /** Creates an exception for the shard with this id. */
  public ShardLostException(String shardId) {
    super("lost the shard " + shardId + " or its lease", null);
  }

  /** Whether the error, which may be null, or any of its causes is a lost shard. */
  static boolean isCauseOf(Throwable error) {
    // Causes can form a cycle.
    Set<Throwable> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    for (var cause = error; cause != null; cause = cause.getCause()) {
      if (cause instanceof ShardLostException) {
        return true;
      }
      if (!seen.add(cause)) {
        break;
      }
    }
    return false;
  }
}
