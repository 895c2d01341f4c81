package roster;

/**
 * Describes a worker for health checks.
 *
 * @param ready the worker has joined, and its work has not failed or has succeeded once
 * @param lastError the latest error of a heartbeat or of the work, or null; kept after recovery
 */
public record Status(State state, boolean ready, Throwable lastError) {
  /** PAUSED means that the lease was not renewed in time, and FAILED that run() has thrown. */
  public enum State {
    JOINING,
    ACTIVE,
    PAUSED,
    LEAVING,
    STOPPED,
    FAILED
  }

  /** The worker is a member, and its lease permits work. */
  public boolean healthy() {
    return state == State.ACTIVE;
  }
}
