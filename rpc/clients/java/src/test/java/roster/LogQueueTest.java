package roster;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** The queue for the lines of a heartbeat's path. */
class LogQueueTest {
  @AutoClose private final Transcript transcript = new Transcript();
  private final LogQueue queue = new LogQueue();
  private final AtomicInteger writtenCount = new AtomicInteger();

  /** Adds the lines while the log blocks, and returns when all that were kept are written. */
  private void addWhileBlocked(int count) throws InterruptedException {
    var unblocked = new CompletableFuture<Void>();
    for (int i = 0; i < count; i++) {
      queue.add(() -> {
        unblocked.join();
        writtenCount.incrementAndGet();
      });
    }
    queue.flush(); // It gives up.
    unblocked.complete(null);
    ServerFixture.await(() -> writtenCount.get() >= LogQueue.MAX_LINES);
    awaitNextLine();
  }

  private void awaitNextLine() throws InterruptedException {
    var written = new CountDownLatch(1);
    queue.add(written::countDown);
    written.await();
  }

  @Test
  void thousandLinesAreKept() throws InterruptedException {
    addWhileBlocked(1000);

    assertEquals(1000, writtenCount.get());
    assertFalse(transcript.contains("dropped"));
  }

  @Test
  void oneMoreIsDroppedAndCounted() throws InterruptedException {
    addWhileBlocked(1001);

    assertEquals(1000, writtenCount.get());
    assertTrue(transcript.contains("dropped 1 lines"));
  }

  /** A thread that stayed would keep the class loader of an undeployed application. */
  @Test
  void threadEndsWithTheLastLineAndTheNextLineGetsAnother() throws Exception {
    var writer = new CompletableFuture<Thread>();
    queue.add(() -> writer.complete(Thread.currentThread()));

    writer.get().join();
    awaitNextLine();
  }

  @Test
  void failingHandlerLosesOnlyItsLine() throws InterruptedException {
    queue.add(() -> {
      throw new IllegalStateException("the handler fails");
    });

    awaitNextLine();
  }
}
