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
  static final int TOO_MANY_REQUESTS = 429;
  static final int SERVER_ERROR = 500;
  static final int UNAVAILABLE = 503;

  /** A failure that the library has detected itself. */
  static Response failure(int status, String message) {
    return new Response(status, Map.of("message", message));
  }

  boolean isSuccess() {
    return status < 300;
  }

  /** Returns Roster's name for the error, or null. */
  String errorCode() {
    return Objects.toString(body.get("error"), null);
  }

  boolean isFenced() {
    return "FENCED_INSTANCE_ID".equals(errorCode());
  }

  Map<String, Object> bodyOrThrow() {
    if (!isSuccess()) {
      throw toException();
    }
    return body;
  }

  ApiException toException() {
    if (isFenced()) {
      return new FencedException(this);
    }
    if ("INVALID_UPDATE_VERSION".equals(errorCode())) {
      return new VersionConflictException(this);
    }
    return switch (status) {
      case UNAUTHORIZED -> new AuthenticationException(this);
      case FORBIDDEN -> new AuthorizationException(this);
      case UNAVAILABLE -> new UnavailableException(this);
      default -> new ApiException(this);
    };
  }

  @Override
  public String toString() {
    return status + ": " + body.get("message");
  }
}
