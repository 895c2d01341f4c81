package roster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The values of a worker's status, and their exposition. */
class MetricsTest extends ServerFixture {
  @AutoClose private final Transcript transcript = new Transcript();
  @AutoClose private FaultyProxy proxy;
  @AutoClose private Client proxied;

  @BeforeEach
  void startProxy() throws IOException {
    proxy = new FaultyProxy(node.workers(), transcript);
    proxied = Client.create(proxy.url());
  }

  @Test
  void handlerServesTheMetricsWithAnEscapedGroup() throws IOException {
    var worker =
        Worker.builder(client, "a\"\\\né").topics("bots").work(ServerFixture::idle).build();
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/", new HealthHandler(worker));
    server.start();
    try {
      var url = "http://127.0.0.1:" + server.getAddress().getPort() + "/metrics";
      var response = URI.create(url).toURL().openConnection();
      var text = new String(response.getInputStream().readAllBytes(), UTF_8);

      assertEquals("text/plain; version=0.0.4; charset=utf-8", response.getContentType());
      assertEquals(30, text.lines().count());
      var last =
          """
          # HELP roster_work_contact_losses_total Times that the lease was not renewed in time.
          # TYPE roster_work_contact_losses_total counter
          roster_work_contact_losses_total{group="a\\"\\\\\\né"} 0
          """;
      assertTrue(text.endsWith(last), text);
    } finally {
      server.stop(0);
    }
  }

  @Test
  void workThatHasOnlyFailedIsExplainedInTheProbeAndOnceInTheLog() throws Exception {
    Worker.Work fails =
        shard -> {
          throw new IOException("the sink is down");
        };
    var worker = start(worker(restartedPromptly(fails)));
    await(() -> worker.status().failureCount() >= 2);
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/", new HealthHandler(worker));
    server.start();
    try {
      var url = "http://127.0.0.1:" + server.getAddress().getPort() + "/readyz";
      var response = (HttpURLConnection) URI.create(url).toURL().openConnection();

      assertEquals(503, response.getResponseCode());
      var text = new String(response.getErrorStream().readAllBytes(), UTF_8);
      assertTrue(text.matches(".*only ever failed.*restart it\n"), text);
    } finally {
      server.stop(0);
    }
    assertTrue(transcript.contains("only ever failed"));
    assertFalse(transcript.contains("only ever failed.*only ever failed"));
  }

  @Test
  void countersOutlastARecoveryAndAMembership() throws Exception {
    var calls = new AtomicInteger();
    Worker.Work failsOnce =
        shard -> {
          if (calls.incrementAndGet() == 1) {
            throw new IOException("a test");
          }
          flushOften(shard);
        };
    var worker = start(worker(restartedPromptly(failsOnce)));
    await(() -> calls.get() == 2);

    var failing = worker.status();
    assertTrue(failing.leaseValid());
    assertEquals(2, failing.shardCount());
    assertEquals(1, failing.failingShardCount());
    assertEquals(3, failing.startCount());
    assertEquals(1, failing.failureCount());
    assertTrue(failing.heartbeatCount() > 1);

    node.expire(client.owner(GROUP, ALICE).orElseThrow().memberId());
    await(() -> worker.status().startCount() == 5);
    assertEquals(0, worker.status().failingShardCount());
    assertEquals(1, worker.status().failureCount());
    assertTrue(worker.status().requestFailureCount() > 0);
  }

  @Test
  void progressEndsTheFailureWhileTheWorkRuns() throws Exception {
    var calls = new AtomicInteger();
    Worker.Work failsOnce =
        shard -> {
          shard.save(shard.offset() + 1);
          if (calls.incrementAndGet() == 1) {
            throw new IOException("a test");
          }
          // Without the rule for progress, this fails again before it has run for a minute.
          if (shard.sleep(Duration.ofSeconds(50))) {
            throw new IOException("a test");
          }
        };
    var worker = start(worker(restartedPromptly(failsOnce)));

    await(() -> calls.get() >= 2 && worker.status().failingShardCount() == 0);
    assertEquals(1, worker.status().failureCount());
  }

  @Test
  void workIsStalledUntilItsNextCall() throws Exception {
    var resumed = new CountDownLatch(1);
    Worker.Work hangs =
        shard -> {
          shard.isMine();
          resumed.await();
          idle(shard);
        };
    proxy.hastenStalls();
    var worker = start(worker(proxied, hangs));

    await(() -> worker.status().stalledShardCount() == 1);
    resumed.countDown();
    await(() -> worker.status().stalledShardCount() == 0);
  }

  @Test
  void outageIsOneLossOfContact() throws Exception {
    var builder = worker(proxied, ServerFixture::idle).sessionTimeout(Duration.ofSeconds(4));
    var worker = start(builder.onLeaseExpired(ids -> {}));
    await(() -> worker.status().leaseValid());

    proxy.status = 503;
    awaitFailedHeartbeats(worker);
    await(() -> !worker.status().leaseValid());
    awaitFailedHeartbeats(worker);
    long losses = worker.status().contactLossCount();
    awaitFailedHeartbeats(worker);

    assertTrue(losses > 0);
    assertEquals(losses, worker.status().contactLossCount());
    assertTrue(worker.status().ready());
    proxy.status = FaultyProxy.FORWARD;
  }

  private static void awaitFailedHeartbeats(Worker worker) throws InterruptedException {
    long before = worker.status().requestFailureCount();
    await(() -> worker.status().requestFailureCount() >= before + 2);
  }
}
