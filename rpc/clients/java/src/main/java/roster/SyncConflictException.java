package roster;

/** Others have changed the topic's shards during each attempt of {@link Client#syncShards}. */
public final class SyncConflictException extends RequestException {
  private static final long serialVersionUID = 1;

  SyncConflictException(Response response) {
    super(response);
  }
}
