package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.HashMap;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The tree of the library's exceptions. */
class ErrorsTest {
  @ParameterizedTest
  @CsvSource({
    "roster.RosterException, java.lang.RuntimeException",
    "roster.RequestException, roster.RosterException",
    "roster.ShardLostException, roster.RosterException",
    "roster.OffsetRejectedException, roster.RosterException",
    "roster.NotOwnerException, roster.RosterException",
    "roster.UnavailableException, roster.RequestException",
    "roster.AuthenticationException, roster.RequestException",
    "roster.AuthorizationException, roster.RequestException",
    "roster.NameTakenException, roster.RequestException",
    "roster.SyncConflictException, roster.RequestException"
  })
  void allExceptionsShareOneRoot(Class<?> type, Class<?> parent) {
    assertEquals(parent, type.getSuperclass());
  }

  @ParameterizedTest
  @CsvSource({
    "400, INVALID_REQUEST, RequestException",
    "401, , AuthenticationException",
    "403, GROUP_AUTHORIZATION_FAILED, AuthorizationException",
    "503, , UnavailableException",
    "410, UNKNOWN_MEMBER_ID, RequestException",
    "410, FENCED_INSTANCE_ID, NameTakenException",
    "409, INVALID_UPDATE_VERSION, SyncConflictException",
    "403, FENCED_INSTANCE_ID, NameTakenException"
  })
  void nameChoosesTheClassBeforeTheStatus(int status, String name, String className) {
    var body = new HashMap<String, Object>();
    body.put("error", name);

    var error = new Response(status, body).toException();

    assertEquals(className, error.getClass().getSimpleName());
    assertEquals(status, error.status());
    assertEquals(Optional.ofNullable(name), error.errorName());
  }
}
