package roster;

/** Another worker has taken this worker's {@linkplain Worker.Builder#name name}. */
public final class FencedException extends ApiException {
  private static final long serialVersionUID = 1;

  FencedException(Response response) {
    super(response);
  }
}
