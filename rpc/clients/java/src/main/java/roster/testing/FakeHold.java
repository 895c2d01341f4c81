package roster.testing;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import roster.Hold;
import roster.Position;

/** A hold of a {@link FakeWorker}. Its shard records the calls. */
final class FakeHold implements Hold {
  private final FakeShard shard;
  private volatile boolean isClosed;

  FakeHold(FakeShard shard) {
    this.shard = shard;
  }

  @Override
  public void close() {
    isClosed = true;
  }

  @Override
  public boolean isMine() {
    return !isClosed && shard.isMine();
  }

  @Override
  public boolean sleep(Duration duration) throws InterruptedException {
    shard.sleep(duration);
    return isMine();
  }

  @Override
  public void finish() {
    shard.finishIf(!isClosed);
  }

  @Override
  public String id() {
    return shard.id();
  }

  @Override
  public long ownerEpoch() {
    return shard.ownerEpoch();
  }

  @Override
  public long offset() {
    return shard.offset();
  }

  @Override
  public String text() {
    return shard.text();
  }

  @Override
  public Optional<Instant> timestamp() {
    return shard.timestamp();
  }

  @Override
  public void save(Position position) {
    shard.save(position);
  }

  @Override
  public void saveCursor(String cursor) {
    shard.saveCursor(cursor);
  }

  @Override
  public void saveCursor(String cursor, Instant timestamp) {
    shard.saveCursor(cursor, timestamp);
  }

  @Override
  public void flush() {
    shard.flush();
  }

  @Override
  public void reportLoad(double load) {
    shard.reportLoad(load);
  }

  @Override
  public void reportLag(long lag) {
    shard.reportLag(lag);
  }

  @Override
  public void reportTimeLag(Duration lag) {
    shard.reportTimeLag(lag);
  }

  @Override
  public String toString() {
    return shard.toString();
  }
}
