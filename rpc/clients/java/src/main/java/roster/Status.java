package roster;

import java.util.Optional;

/**
 * Describes a worker for health checks and {@linkplain Worker#metrics metrics}. The counters count
 * since the worker was built, across its memberships. A warm-up is not work.
 *
 * @param state where the worker is in its life cycle
 * @param ready for a readiness probe: the worker has joined and not failed, and its work has not
 *     only ever failed
 * @param unreadyReason if the work has only ever failed, a text that says so and gives the cure
 * @param lastError the latest error of a heartbeat, a sync or the work; it is kept after a recovery
 * @param leaseValid whether the lease permits work, which it may also do while the worker leaves
 * @param shardCount how many shards the worker holds, including those that it is handing over
 * @param failingShardCount on how many of them the work has failed and not recovered since
 * @param stalledShardCount on how many of them the work is stalled
 * @param startCount how often work on a shard was started
 * @param failureCount how often work on a shard has failed
 * @param heartbeatCount how many heartbeats the cluster has accepted
 * @param requestFailureCount how many heartbeats got no successful response
 * @param contactLossCount how often the lease was not renewed in time
 */
public record Status(
    State state,
    boolean ready,
    Optional<String> unreadyReason,
    Optional<Throwable> lastError,
    boolean leaseValid,
    int shardCount,
    int failingShardCount,
    int stalledShardCount,
    long startCount,
    long failureCount,
    long heartbeatCount,
    long requestFailureCount,
    long contactLossCount) {
  /** The life cycle of a worker. */
  public enum State {
    /** It has not been started. */
    CREATED,
    /** It is not a member yet, or joins again after it was removed. */
    JOINING,
    /** Its lease permits work. */
    ACTIVE,
    /** Its lease was not renewed in time, so the work is asked to stop. */
    PAUSED,
    /** It is handing its shards over. */
    LEAVING,
    /** It has ended after a shutdown. */
    STOPPED,
    /** It has ended with an error. */
    FAILED
  }

  /** Returns whether the worker has not failed, for a liveness probe. */
  public boolean live() {
    return state != State.FAILED;
  }

  /**
   * Returns whether the worker is {@linkplain State#ACTIVE active}. Do not probe this, since an
   * outage of Roster makes it false on all workers at once.
   */
  public boolean healthy() {
    return state == State.ACTIVE;
  }
}
