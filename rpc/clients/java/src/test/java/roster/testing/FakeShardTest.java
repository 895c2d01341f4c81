package roster.testing;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import roster.OffsetRejectedException;
import roster.Position;
import roster.Shard;
import roster.ShardLostException;

class FakeShardTest {
  private static final Duration DAY = Duration.ofDays(1);

  private final FakeShard shard = new FakeShard("bots/alice").offset(40);

  private static void countDaily(Shard shard) throws InterruptedException {
    while (shard.isMine()) {
      shard.save(shard.offset() + 1);
      shard.sleep(DAY);
    }
  }

  @Test
  void recordsSavesAndDoesNotSleep() throws Exception {
    countDaily(shard.revokeAfterSaves(2));

    assertEquals(List.of(Position.of(41), Position.of(42)), shard.saves());
    assertEquals(List.of(DAY, DAY), shard.sleeps());
  }

  @Test
  void canBeRevokedDuringASleep() throws Exception {
    shard.revokeAfterSleeps(2);

    assertTrue(shard.sleep(DAY));
    assertFalse(shard.sleep(DAY));
  }

  @Test
  void flushWorksInAHandoverButNotAfterALoss() {
    shard.revoke();
    assertFalse(shard.isMine());
    shard.save(41);
    shard.flush();

    shard.lose();
    shard.save(42);
    assertThrows(ShardLostException.class, shard::flush);
    assertEquals(Position.of(41), shard.flushed());
  }

  @Test
  void rejectsWhatARealShardRejects() {
    shard.save(41, "x".repeat(4096));
    assertThrows(IllegalArgumentException.class, () -> shard.save(41, "x".repeat(4097)));

    shard.save(39);
    assertThrows(OffsetRejectedException.class, shard::flush);
  }

  @Test
  void ignoresAFinishAfterTheStop() throws Exception {
    countDaily(shard.revokeAfterSaves(2));
    shard.finish();

    assertFalse(shard.isFinished());
  }

  @Test
  void keepsAFinishBeforeTheStop() {
    shard.finish();
    shard.revoke();
    shard.finish();

    assertTrue(shard.isFinished());
  }

  @Test
  void recordsReportsAndTheFinish() {
    shard.reportLoad(1.5);
    shard.reportLag(7);
    shard.reportTimeLag(DAY);
    shard.finish();

    assertEquals(OptionalDouble.of(1.5), shard.load());
    assertEquals(OptionalLong.of(7), shard.lag());
    assertEquals(Optional.of(DAY), shard.timeLag());
    assertTrue(shard.isFinished());
    assertFalse(shard.isMine());
  }
}
