package roster;

/** The user lacks a permission that the request needs. */
public final class AuthorizationException extends RequestException {
  private static final long serialVersionUID = 1;

  AuthorizationException(Response response) {
    super(response);
  }
}
