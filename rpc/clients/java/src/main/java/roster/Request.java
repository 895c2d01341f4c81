package roster;

import java.util.List;

/**
 * A request to a node. The body may be null. A success without the required integer fields is not
 * from Roster, and counts as a failure.
 */
record Request(String method, String path, Object body, Purpose purpose, List<String> required) {
  /**
   * What a request does, as far as that decides where it may go. Without TLS, an address that the
   * lookup for its connection did not return is only remembered: another cluster may have it now.
   */
  enum Purpose {
    /** It may use a remembered address, and never waits for a slow lookup. */
    RENEW,
    /** It may use one too, but waits longer for the lookup if there is none. */
    READ_OR_LEAVE,
    /** It must not, so it waits for the lookup. */
    JOIN_OR_CHANGE
  }

  /** Returns a request whose purpose follows from its method. */
  static Request of(String method, String path, Object body, String... required) {
    var purpose = "GET".equals(method) ? Purpose.READ_OR_LEAVE : Purpose.JOIN_OR_CHANGE;
    return new Request(method, path, body, purpose, List.of(required));
  }
}
