package roster.testing;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import roster.Holder;
import roster.NotOwnerException;
import roster.Position;

class FakeWorkerTest {
  private final FakeShard alice = new FakeShard("users/alice").ownerEpoch(7);
  private final Holder worker = new FakeWorker(alice);

  private static void assertRejected(String reason, Executable call) {
    var message = assertThrows(NotOwnerException.class, call).getMessage();
    assertTrue(message.contains(reason), message);
  }

  @Test
  void holdGivesAccessToTheShardUntilItIsClosed() {
    var hold = worker.hold("users/alice", 7);
    assertTrue(hold.isMine());
    hold.save(1);
    hold.close();
    hold.finish();

    assertEquals(List.of(Position.of(1)), alice.saves());
    assertFalse(hold.isMine());
    assertTrue(alice.isMine());
  }

  @Test
  void rejectsWhatARealWorkerRejects() {
    assertRejected("does not own", () -> worker.hold("users/bob"));
    assertRejected("is 7, not 0", () -> worker.hold("users/alice", 0));

    var open = worker.hold("users/alice");
    alice.revoke();
    assertFalse(open.isMine());
    assertRejected("handed over", () -> worker.hold("users/alice"));
    alice.lose();
    assertRejected("lease", () -> worker.hold("users/alice"));
  }

  @Test
  void finishedShardCannotBeHeld() {
    try (var hold = worker.hold("users/alice")) {
      hold.finish();
    }

    assertRejected("finished", () -> worker.hold("users/alice"));
  }

  @Test
  void shardsNeedDistinctIds() {
    assertThrows(IllegalArgumentException.class, () -> new FakeWorker(alice, alice));
  }
}
