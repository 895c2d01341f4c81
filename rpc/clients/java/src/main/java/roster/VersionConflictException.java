package roster;

/** Others have changed the topic's shards during each attempt of {@link Client#syncShards}. */
public final class VersionConflictException extends ApiException {
  private static final long serialVersionUID = 1;

  VersionConflictException(Response response) {
    super(response);
  }
}
