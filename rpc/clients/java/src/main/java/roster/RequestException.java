package roster;

import java.util.Optional;

/** A request to the cluster has failed. The causes that callers often handle have subclasses. */
public class RequestException extends RosterException {
  private static final long serialVersionUID = 1;

  private final int status;
  private final String errorName;

  RequestException(Response response) {
    super(response.toString(), null);
    status = response.status();
    errorName = response.errorName();
  }

  /** Returns the HTTP status. */
  public int status() {
    return status;
  }

  /** Returns Kafka's name for the error, such as {@code INVALID_REQUEST}, if it has sent one. */
  public Optional<String> errorName() {
    return Optional.ofNullable(errorName);
  }
}
