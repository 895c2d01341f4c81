package roster;

import java.util.Optional;

/**
 * Describes a worker for health checks.
 *
 * @param state where the worker is in its life cycle
 * @param ready for a readiness probe: the worker has joined and not failed, and its work has not
 *     only ever failed
 * @param lastError the latest error of a heartbeat, a sync or the work; it is kept after a recovery
 */
public record Status(State state, boolean ready, Optional<Throwable> lastError) {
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
   * Returns whether the lease permits work. Do not probe this, since an outage of Roster makes it
   * false on all workers at once.
   */
  public boolean healthy() {
    return state == State.ACTIVE;
  }
}
