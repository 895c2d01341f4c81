import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import java.util.logging.SimpleFormatter;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import roster.Client;
import roster.Credentials;
import roster.RosterException;
import roster.Shard;
import roster.Status;
import roster.Throwaway;
import roster.Worker;

/** Shard management, events, status and failure reports. It needs -Djdk.net.hosts.file=hosts. */
public class Operations extends Library {
  static final Map<String, Object> OPTIONS = Map.of("name", "a", "session_ms", 300000);
  static final Logger LOGGER = Logger.getLogger("roster");
  static final StringBuffer RECORDED = new StringBuffer(); // the log and the proxy's requests
  static volatile int proxyStatus; // 0 forwards

  /** The statuses with which the proxy itself responds to the next commits of the text "last". */
  static final Queue<Integer> COMMIT_STATUSES = new ConcurrentLinkedQueue<>();

  static void proxy(HttpExchange exchange, String node) throws IOException {
    var body = exchange.getRequestBody().readAllBytes();
    var authorization = exchange.getRequestHeaders().getFirst("Authorization");
    RECORDED.append(
        "%s %d %s%n"
            .formatted(
                exchange.getRequestURI().getQuery(),
                String.valueOf(authorization).length(),
                new String(body)));
    var scripted = new String(body).contains("\"last\"") ? COMMIT_STATUSES.poll() : null;
    int status = scripted == null ? proxyStatus : scripted;
    var content = (status == 502 ? "<html>" : "{}").getBytes();
    if (status == 0) {
      var url = URI.create("http://" + node + exchange.getRequestURI()).toURL();
      var to = (HttpURLConnection) url.openConnection();
      to.setRequestMethod(exchange.getRequestMethod());
      to.setRequestProperty("Content-Type", "application/json");
      to.setDoOutput(body.length > 0);
      if (body.length > 0) to.getOutputStream().write(body);
      status = to.getResponseCode();
      content = (status < 400 ? to.getInputStream() : to.getErrorStream()).readAllBytes();
      // An overstated limit lets a test save an offset that the cluster rejects.
      content =
          new String(content)
              .replace("max_text_bytes", "ignored")
              .replace("\"valid_ms\"", "\"max_text_bytes\":5000,\"valid_ms\"")
              .getBytes();
    }
    try (exchange) {
      exchange.sendResponseHeaders(status, content.length > 0 ? content.length : -1);
      if (content.length > 0) exchange.getResponseBody().write(content);
    }
  }

  static boolean recorded(String pattern) {
    return Pattern.compile(pattern, Pattern.DOTALL).matcher(RECORDED.toString()).find();
  }

  static void until(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) Thread.sleep(20);
  }

  interface Action {
    void run() throws Exception;
  }

  /** Returns what the action throws, or null. */
  static Exception failureOf(Action action) {
    try {
      action.run();
      return null;
    } catch (Exception error) {
      return error;
    }
  }

  static void flushOften(Shard shard) throws InterruptedException {
    while (shard.sleep(100)) shard.flush();
  }

  static void eventsAndFailuresAreReportedAnd403And502Pass(Client client) throws Exception {
    AtomicInteger calls = new AtomicInteger(), owned = new AtomicInteger();
    var stop = new CompletableFuture<Void>();
    var worker =
        new Worker(
                client,
                GROUP,
                TOPICS,
                OPTIONS,
                shard -> {
                  if (shard.name().equals("bob")) flushOften(shard);
                  else if (calls.incrementAndGet() == 1) {
                    throw new IOException("outer", new IOException("bad\0\ud83d"));
                  }
                })
            .onAssigned(ids -> owned.addAndGet(ids.size()))
            .onRevoked(ids -> owned.addAndGet(-ids.size()))
            .onLeaderLost(() -> stop.complete(null));
    var ended = spawn(() -> failureOf(() -> worker.runUntil(stop)));
    until(() -> recorded("bad\\?\\?.*\"count\":0") && owned.get() == 2);
    expect(worker.status().healthy(), true);
    expect(worker.shards(), List.of("bots/alice", "bots/bob"));
    proxyStatus = 403;
    until(() -> worker.status().lastError() instanceof RosterException);
    proxyStatus = 502;
    stop.get();
    proxyStatus = 0;
    expect(ended.get() == null && owned.get() == 0, true);
    expect(recorded("joined.*assigned.*lost the leader.*revoked.*back_ms=0 10007"), true);
  }

  static void onLeaseExpiredReplacesTheKill(Client client) throws Exception {
    CompletableFuture<List<String>> expired = new CompletableFuture<>();
    var stop = new CompletableFuture<Void>();
    new Worker(
            client,
            "late",
            TOPICS,
            Map.of("session_ms", 2000),
            shard -> {
              if (shard.name().equals("bob")) return;
              proxyStatus = 503;
              expired.get();
              Thread.sleep(300);
              stop.complete(null);
              proxyStatus = 0;
            })
        .onLeaseExpired(expired::complete)
        .runUntil(stop);
    expect(expired.get().get(0), "bots/alice");
    expect(recorded("bots/alice has not stopped.*onLeaseExpiredReplacesTheKill"), true);
  }

  static void aWorkerWhoseNameIsTakenEnds(Client client) throws Exception {
    var first = new Worker(client, "twins", TOPICS, OPTIONS, Operations::flushOften);
    var ousted = new CompletableFuture<Exception>();
    spawn(() -> ousted.complete(failureOf(() -> first.runUntil(new CompletableFuture<>()))));
    until(() -> first.status().healthy());
    new Worker(client, "twins", TOPICS, OPTIONS, Operations::flushOften).runUntil(ousted);
    expect(((RosterException) ousted.get()).error, "FENCED_INSTANCE_ID");
    expect(first.status().state(), Status.State.FAILED);
  }

  static void anInvalidValueFailsOnlyItsCall(Client client) throws Exception {
    var started = new CompletableFuture<Shard>();
    var end = start(client, started::complete);
    var shard = started.get();
    shard.save(1, "x".repeat(4096), -1);
    for (var text : List.of("\0", "\ud83d", "\u00e9".repeat(2048) + "x")) {
      expect(failureOf(() -> shard.save(1, text, -1)) != null, true);
    }
    expect(failureOf(() -> shard.save(-1)) != null, true);
    expect(failureOf(() -> shard.save(1, "x".repeat(4092), 1)) != null, true);
    end.call();
  }

  static void aRejectedOffsetIsNotFlushedAndDoesNotUndoAFinish(Client client) throws Exception {
    var results = new CompletableFuture<List<Boolean>>();
    var end =
        start(
            client,
            shard -> {
              shard.finish();
              shard.save(1, "x".repeat(5000), -1);
              boolean isFlushed = shard.flush();
              shard.save(1);
              results.complete(List.of(isFlushed, shard.isMine(), shard.flush()));
            });
    expect(results.get(), List.of(false, false, true));
    end.call();
  }

  /** JSON escapes make these offsets 2.4 MB. */
  static void largeFinalOffsetsAllReachTheNextOwner(Client client) throws Exception {
    client.createShards("big", IntStream.range(0, 100).mapToObj("s%d"::formatted).toList());
    for (long expected = 0; expected < 2; expected++) {
      var offsets = new ConcurrentLinkedQueue<Long>();
      var stop = new CompletableFuture<Void>();
      new Worker(
              client,
              "big",
              List.of("big"),
              OPTIONS,
              shard -> {
                offsets.add(shard.offset());
                if (offsets.size() == 100) stop.complete(null);
                shard.sleep(Long.MAX_VALUE);
                shard.save(1, "\1".repeat(4096), -1);
              })
          .runUntil(stop);
      expect(offsets.stream().distinct().toList(), List.of(expected));
    }
  }

  static void theCommitAfter410OutlastsA503AndAProxys200(Client client) throws Exception {
    COMMIT_STATUSES.addAll(List.of(410, 503, 200));
    var resumed = new CompletableFuture<String>();
    var calls = new AtomicInteger();
    new Worker(
            client,
            "gone",
            TOPICS,
            OPTIONS,
            shard -> {
              if (shard.name().equals("bob")) return;
              if (calls.incrementAndGet() > 1) resumed.complete(shard.text());
              shard.save(1, "last", -1);
              shard.flush();
            })
        .runUntil(resumed);
    expect(resumed.get(), "last");
  }

  static void aHungProviderStallsNothingAndAHungHandoverIsLogged(String node) throws Exception {
    var calls = new AtomicInteger();
    var client =
        new Client(
            List.of(node),
            new Credentials()
                .tokenProvider(
                    () ->
                        calls.incrementAndGet() == 1
                            ? "x"
                            : new CompletableFuture<String>().get()));
    client.createShards("hung", List.of("one"));
    var stop = new CompletableFuture<Void>();
    new Worker(
            client,
            "hung",
            List.of("hung"),
            OPTIONS,
            shard -> {
              stop.complete(null);
              until(() -> recorded("hung/one has not stopped"));
            })
        .runUntil(stop);
    expect(calls.get(), 2);
  }

  static void aWatchMovesPastTheSilentAndTheStaleAddress(int port) throws Exception {
    var stale = HttpServer.create(new InetSocketAddress("127.0.0.3", port), 0);
    var asked = new AtomicInteger();
    stale.createContext(
        "/",
        exchange -> {
          asked.incrementAndGet();
          exchange.sendResponseHeaders(503, -1);
        });
    stale.start();
    try (var silent = new ServerSocket(port, 1, InetAddress.getByName("127.0.0.2"))) {
      new Client(List.of("localhost:" + silent.getLocalPort())).watch(GROUP, owners -> false);
      expect(asked.get() > 0, true);
    } finally {
      stale.stop(0);
    }
  }

  static void shardsAreListedAndSynchronized(Client client) throws Exception {
    var names = IntStream.range(0, 4001).mapToObj("s%04d"::formatted).toList();
    client.syncShards("new", names, false);
    expect(client.listShards("new"), names);
    client.createShards("pets", List.of("kit", "rex"));
    expect(
        client.syncShards("pets", List.of("rex", "tom"), false),
        new Client.Changes(List.of("tom"), List.of("kit")));
    expect(failureOf(() -> client.syncShards("pets", List.of(), false)) != null, true);
    expect(client.deleteShards("pets", List.of("rex"), Duration.ofMinutes(1)), true);
    expect(client.syncShards("pets", List.of(), true).deleted(), List.of("tom"));
  }

  public static void main(String[] args) throws Exception {
    LOGGER.setFilter(entry -> RECORDED.append(new SimpleFormatter().format(entry)) != null);
    var proxy = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    var threads = Executors.newCachedThreadPool();
    try (var node = new Throwaway()) {
      proxy.createContext("/", exchange -> proxy(exchange, node.workers()));
      proxy.setExecutor(threads);
      proxy.start();
      var proxyUrl = "http://127.0.0.1:" + proxy.getAddress().getPort();
      var proxied = new Client(List.of(proxyUrl), new Credentials().token("x".repeat(10000)));
      node.client().createShards("bots", List.of("alice", "bob"));
      eventsAndFailuresAreReportedAnd403And502Pass(proxied);
      onLeaseExpiredReplacesTheKill(proxied);
      aRejectedOffsetIsNotFlushedAndDoesNotUndoAFinish(proxied);
      theCommitAfter410OutlastsA503AndAProxys200(proxied);
      aHungProviderStallsNothingAndAHungHandoverIsLogged(proxyUrl);
      largeFinalOffsetsAllReachTheNextOwner(node.client());
      aWorkerWhoseNameIsTakenEnds(node.client());
      anInvalidValueFailsOnlyItsCall(node.client());
      aWatchMovesPastTheSilentAndTheStaleAddress(URI.create("//" + node.workers()).getPort());
      shardsAreListedAndSynchronized(node.client());
    } finally {
      proxy.stop(0);
      threads.shutdownNow();
    }
  }
}
