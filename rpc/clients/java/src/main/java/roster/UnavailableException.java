package roster;

/**
 * No leader has responded for ten seconds, or the thread was interrupted. The request may or may
 * not have taken effect.
 */
public final class UnavailableException extends RequestException {
  private static final long serialVersionUID = 1;

  UnavailableException(Response response) {
    super(response);
  }
}
