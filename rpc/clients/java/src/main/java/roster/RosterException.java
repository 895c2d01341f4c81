package roster;

/** The base class of this library's exceptions. */
public class RosterException extends RuntimeException {
  private static final long serialVersionUID = 1;

  RosterException(String message, Throwable cause) {
    super(message, cause);
  }
}
