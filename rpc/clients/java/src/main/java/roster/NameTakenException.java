package roster;

/** Another worker has taken this worker's {@linkplain Worker.Builder#name name}. */
public final class NameTakenException extends RequestException {
  private static final long serialVersionUID = 1;

  NameTakenException(Response response) {
    super(response);
  }
}
