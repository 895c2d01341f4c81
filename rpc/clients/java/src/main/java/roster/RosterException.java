package roster;

import java.io.IOException;
import java.util.Objects;

/** A request has failed. */
public final class RosterException extends IOException {
  private static final long serialVersionUID = 1;

  /** The HTTP status. With 503 no leader has responded, and the outcome is unknown. */
  public final int status;

  /** Roster's name for the error, such as "FENCED_INSTANCE_ID", or null. */
  public final String error;

  RosterException(Nodes.Response response) {
    super(response.toString());
    status = response.status();
    error = Objects.toString(response.result().get("error"), null);
  }
}
