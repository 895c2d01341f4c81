package roster;

/** The credentials are missing or wrong, or could not be read. */
public final class AuthenticationException extends ApiException {
  private static final long serialVersionUID = 1;

  AuthenticationException(Response response) {
    super(response);
  }
}
