package roster;

import java.util.Map;
import java.util.Objects;

/** The outcome of a request: an HTTP status and a JSON body. */
record Response(int status, Map<String, Object> body) {
  static final int OK = 200;
  static final int NO_CONTENT = 204;
  static final int REDIRECT = 307;
  static final int UNAUTHORIZED = 401;
  static final int FORBIDDEN = 403;
  static final int NOT_FOUND = 404;
  static final int CONFLICT = 409;
  static final int GONE = 410;
  static final int MISDIRECTED = 421;
  static final int TOO_MANY_REQUESTS = 429;
  static final int SERVER_ERROR = 500;
  static final int UNAVAILABLE = 503;

  /** A failure that the library has detected itself. */
  static Response failure(int status, String message) {
    return new Response(status, Map.of("message", message));
  }

  boolean isSuccess() {
    return isSuccess(status);
  }

  static boolean isSuccess(int status) {
    return status < 300;
  }

  /** Returns Kafka's name for the error, or null. */
  String errorName() {
    return Objects.toString(body.get("error"), null);
  }

  boolean isNameTaken() {
    return "FENCED_INSTANCE_ID".equals(errorName());
  }

  Map<String, Object> bodyOrThrow() {
    if (!isSuccess()) {
      throw toException();
    }
    return body;
  }

  RequestException toException() {
    if (isNameTaken()) {
      return new NameTakenException(this);
    }
    if ("INVALID_UPDATE_VERSION".equals(errorName())) {
      return new SyncConflictException(this);
    }
    return switch (status) {
      case UNAUTHORIZED -> new AuthenticationException(this);
      case FORBIDDEN -> new AuthorizationException(this);
      case UNAVAILABLE -> new UnavailableException(this);
      default -> new RequestException(this);
    };
  }

  @Override
  public String toString() {
    return status + ": " + body.get("message");
  }
}
