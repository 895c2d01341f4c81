package roster;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** No function of the application ends in silence, or harms the next call. */
class AbnormalEndsTest extends ServerFixture {
  @AutoClose private final Transcript transcript = new Transcript();
  @AutoClose private FaultyProxy proxy;
  @AutoClose private Client proxied;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.workers(), transcript);
    proxied = Client.create(proxy.url());
  }

  @Test
  void workThatWasNotToldToStopIsReportedAsFailing() throws Exception {
    var calls = new AtomicInteger();
    Worker.Work work =
        shard -> {
          switch (calls.incrementAndGet()) {
            case 1 -> throw new ShardLostException("bots/other");
            case 2 -> throw new InterruptedException();
            case 3 -> throw new StackOverflowError();
            default -> idle(shard);
          }
        };
    start(worker(proxied, restartedPromptly(work)));
    await(() -> calls.get() > 3);

    for (var name : List.of("ShardLostException", "InterruptedException", "StackOverflowError")) {
      assertTrue(transcript.contains("bots/alice failed\\s+\\S+" + name), name);
      assertTrue(transcript.contains("\"last_error\":\"[\\w.]+" + name), name);
    }
  }

  @Test
  void syncBacksOffAlthoughItsListerLeavesAnInterrupt() throws Exception {
    var times = new LinkedBlockingQueue<Long>();
    ShardLister<String, IOException> lister =
        () -> {
          times.add(Clock.nowMs());
          Thread.currentThread().interrupt();
          throw new IOException("interrupted");
        };
    start(worker(ServerFixture::idle).syncShards("bots", Duration.ofDays(1), lister));

    long firstMs = times.take();
    assertTrue(times.take() - firstMs > 900);
  }

  @Test
  void discardDoesNotInheritAnInterruptOfPrepare() throws Exception {
    var prepared = new CountDownLatch(1);
    var isInterrupted = new CompletableFuture<Boolean>();
    proxy.editsResponses = response -> response.put("prepare", Map.of("bots/bob", Map.of()));
    var builder =
        worker(proxied, ServerFixture::idle)
            .prepare(_ -> {
              prepared.countDown();
              Thread.currentThread().interrupt();
            })
            .discard(_ -> isInterrupted.complete(Thread.interrupted()));
    var worker = start(builder);
    prepared.await();
    worker.close();

    assertFalse(isInterrupted.get());
  }

  @Test
  void errorOfTheCallbackForAnExpiredLeaseIsLogged() throws Exception {
    var builder =
        worker(ServerFixture::idle)
            .onLeaseExpired(_ -> {
              throw new AssertionError("a test");
            });
    new Events(builder, new ApplicationThreads()).leaseExpired(List.of(ALICE));

    await(() -> transcript.contains("a callback failed.*a test"));
  }
}
