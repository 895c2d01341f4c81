package roster;

/** The credentials are missing or wrong, or could not be read. */
public final class AuthenticationException extends RequestException {
  private static final long serialVersionUID = 1;

  AuthenticationException(Response response) {
    super(response);
  }
}
