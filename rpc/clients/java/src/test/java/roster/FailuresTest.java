package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import org.junit.jupiter.api.Test;

/** When progress ends a run of failures. */
class FailuresTest {
  private static final IOException ERROR = new IOException("a test");

  /** Returns the state of work that has failed twice, and has just begun again at offset 7. */
  private static Failures thirdCall() {
    var failures = new Failures();
    failures.add(ERROR);
    failures.add(ERROR);
    failures.started(7);
    return failures;
  }

  private static Object reportedCount(Failures failures) {
    return failures.report(1, 1).get("count");
  }

  @Test
  void onlyACallThatHasProgressedAndLastedResetsTheCount() throws InterruptedException {
    var running = thirdCall();
    running.saved(8);
    var failingUnnoticed = thirdCall();
    failingUnnoticed.saved(8);
    var standing = thirdCall();
    standing.saved(7);
    var progressedEarlier = thirdCall();
    progressedEarlier.saved(8);
    progressedEarlier.started(8);

    Thread.sleep(5100);

    assertFalse(running.isFailing());
    assertEquals(0, reportedCount(running));
    assertEquals(Member.BACKOFF_MS, failingUnnoticed.ended(ERROR, false));
    assertEquals(1, reportedCount(failingUnnoticed));
    assertTrue(standing.isFailing());
    assertEquals(2, reportedCount(progressedEarlier));
  }

  @Test
  void failuresRightAfterASaveAddUp() {
    var failures = thirdCall();
    failures.saved(8);
    failures.ended(ERROR, false);

    assertEquals(3, reportedCount(failures));
  }
}
