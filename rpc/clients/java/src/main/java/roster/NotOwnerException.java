package roster;

/** A call has not reached the shard's owner, and has had no effect. */
public final class NotOwnerException extends RuntimeException {
  private static final long serialVersionUID = 1;

  public NotOwnerException() {
    super();
  }

  public NotOwnerException(String message, Throwable cause) {
    super(message, cause);
  }
}
