import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import roster.Client;
import roster.NotOwnerException;
import roster.RosterException;
import roster.Router;
import roster.Shard;
import roster.Throwaway;
import roster.Worker;

/** What the conformance suite does not reach. */
public class Library {
  static final String GROUP = "night crew", TEXT = "page \"4\"\n\\u0041 \\/ $1 \u0001\u00e9";
  static final List<String> TOPICS = List.of("bots");

  static void expect(Object got, Object wanted) {
    if (!wanted.equals(got)) throw new AssertionError("got " + got + ", wanted " + wanted);
  }

  static FutureTask<?> spawn(Callable<?> call) {
    var task = new FutureTask<>(call);
    var thread = new Thread(task);
    thread.setDaemon(true);
    thread.start();
    return task;
  }

  /** Starts a worker, and returns what ends it. */
  static Callable<?> start(Client client, Worker.Work work) {
    var stop = new CompletableFuture<Void>();
    var ended =
        spawn(
            () -> {
              Map<String, Object> options = Map.of("address", "here:80", "session_ms", 300000);
              new Worker(client, GROUP, TOPICS, options, work).runUntil(stop);
              return null;
            });
    return () -> {
      stop.complete(null);
      return ended.get();
    };
  }

  static void ownersAreSeenAndAFlushedOffsetOutlastsASession(Throwaway node) throws Exception {
    var client = node.client();
    var starts = new LinkedBlockingQueue<>();
    var views = new LinkedBlockingQueue<Map<String, Client.Owner>>();
    var end =
        start(
            client,
            shard -> {
              if (shard.name().equals("alice")) {
                var first = List.of(shard.offset(), shard.text(), shard.timeMs());
                boolean isRight = shard.flush();
                shard.save(7, TEXT, 1700);
                shard.reportLoad(1.5);
                starts.add(isRight && shard.flush() ? first : "not flushed");
              }
              shard.sleep(Integer.MAX_VALUE);
            });
    expect(starts.take(), List.of(0L, "", -1L));
    spawn(
        () -> {
          client.watch(GROUP, owners -> views.add(owners) && owners.size() == 2);
          return null;
        });
    expect(views.take().get("bots/bob"), client.owner(GROUP, "bots/bob").orElseThrow());
    client.deleteShards("bots", List.of("bob"));
    var owner = client.owner(GROUP, "bots/alice").orElseThrow();
    expect(owner.address(), "here:80");
    var view = views.take();
    while (view.size() == 2) view = views.take();
    expect(view, Map.of("bots/alice", owner));
    node.expire(owner.member());
    expect(starts.take(), List.of(7L, TEXT, 1700L));
    end.call();
    expect(client.owner(GROUP, "bots/alice"), Optional.empty());
  }

  static void workThatFailsOrFinishesAnOpenShardIsCalledAgain(Client client) throws Exception {
    client.createShards("bots", List.of("carol", "dave"));
    var calls =
        Map.of("alice", new LinkedBlockingQueue<Long>(), "carol", new LinkedBlockingQueue<Long>());
    var end =
        start(
            client,
            shard -> {
              if (shard.name().equals("dave")) {
                // Work is called again with a response, which must not be held.
                while (shard.sleep(100)) shard.flush();
                return;
              }
              calls.get(shard.name()).add(System.nanoTime());
              if (shard.name().equals("alice")) throw new IOException("a test");
              shard.finish();
            });
    for (var times : calls.values()) {
      long first = times.take(), second = times.take();
      expect(second - first > 900_000_000, true);
    }
    end.call();
  }

  /** The second worker is interrupted, which ends it, too. */
  static void shardsWaitForTheNextWorkerOfAName(Client client) throws Exception {
    client.createShards("pets", List.of("rex"));
    var times = new LinkedBlockingQueue<Long>();
    var runner = Thread.currentThread();
    Map<String, Object> options = Map.of("name", "a", "back_ms", 300000, "session_ms", 300000);
    var stop = new CompletableFuture<Void>();
    new Worker(
            client,
            "watchdogs",
            List.of("pets"),
            options,
            shard -> {
              shard.save(1);
              stop.complete(null);
            })
        .runUntil(stop);
    var stranger = Map.of("version", 0, "topics", List.of("pets"), "session_ms", 300000);
    var path = "/v1/groups/watchdogs/members/00000000-0000-4000-8000-000000000000";
    expect(client.call("PUT", path, stranger).get("shards"), Map.of());
    try {
      new Worker(
              client,
              "watchdogs",
              List.of("pets"),
              options,
              shard -> {
                times.add(shard.timeMs());
                if (times.size() == 1) runner.interrupt();
              })
          .runUntil(new CompletableFuture<>());
    } catch (InterruptedException stopped) {
      expect(times.take(), -1L);
    }
  }

  /** Tom works until Kit's shard is free, which needs "leaving". A cancelled stop counts. */
  static void aLateSaveIsNotFlushedAndNoWaitMeansLeaving(Client client) throws Exception {
    client.createShards("cats", List.of("gus", "kit", "tom"));
    var shards =
        Map.of(
            "gus",
            new CompletableFuture<Shard>(),
            "kit",
            new CompletableFuture<Shard>(),
            "tom",
            new CompletableFuture<Shard>());
    var stop = new CompletableFuture<Void>();
    var checks =
        spawn(
            () -> {
              try {
                for (var shard : shards.values()) expect(shard.get().topic(), "cats");
                client.deleteShards("cats", List.of("gus"));
                client.watch("cats", owners -> owners.containsKey("cats/gus"));
                for (var name : List.of("kit", "gus")) {
                  shards.get(name).get().save(1);
                  expect(shards.get(name).get().flush(), name.equals("kit"));
                }
                return null;
              } finally {
                stop.cancel(false);
              }
            });
    Map<String, Object> options = Map.of("name", "a", "back_ms", 0, "session_ms", 300000);
    new Worker(
            client,
            "cats",
            List.of("cats"),
            options,
            shard -> {
              shards.get(shard.name()).complete(shard);
              shard.sleep(Long.MAX_VALUE);
              if (!shard.name().equals("tom")) return;
              client.watch("cats", owners -> owners.containsKey("cats/kit"));
            })
        .runUntil(stop);
    checks.get();
  }

  static void aWrongOptionIsAnErrorAtOnce(Client client) {
    Map.of("adress", "here", "delta", true, "back_ms", Duration.ZERO)
        .forEach(
            (name, value) -> {
              try {
                new Worker(client, GROUP, TOPICS, Map.of(name, value), shard -> {});
                throw new AssertionError(name + " was accepted");
              } catch (IllegalArgumentException error) {
                expect(error.getMessage().contains(name), true);
              }
            });
  }

  static void aMistakeEndsTheWorker(Client client) throws Exception {
    try {
      new Worker(client, GROUP, TOPICS, Map.of("session_ms", 1), shard -> {}).run();
      throw new AssertionError("a session of 1 ms was accepted");
    } catch (IOException error) {
      expect(error.getMessage().matches("400: [^{]*session.*"), true);
    }
  }

  /** No node speaks TLS there, and the interrupt ends the call after one attempt. */
  static void thePortIs9095UnlessOneIsNamed() {
    Map.of(
            "https://127.0.0.1/",
            "https://127.0.0.1:9095",
            "https://[::1]",
            "https://[::1]:9095",
            "https://[::1]:1/",
            "https://[::1]:1")
        .forEach(
            (node, url) -> {
              try {
                Thread.currentThread().interrupt();
                new Client(List.of(node)).owner(GROUP, "bots/alice");
                throw new AssertionError(node + " has responded");
              } catch (RosterException error) {
                expect(error.getMessage().split(": ")[1], "no leader at " + url);
              } finally {
                Thread.interrupted();
              }
            });
  }

  static void anyCallSucceedsOrIsRejected(Client client) throws Exception {
    client.call("POST", "/v1/topics/called/shards", Map.of("create", List.of("a", "b")));
    var page = client.call("GET", "/v1/topics/called/shards", null);
    expect(
        ((List<?>) page.get("shards")).stream().map(one -> ((Map<?, ?>) one).get("name")).toList(),
        List.of("a", "b"));
    try {
      client.createShards("bots", List.of("no name"));
      throw new AssertionError("a name with a blank was accepted");
    } catch (RosterException error) {
      expect(error.status, 400);
    }
  }

  static void keysAreHashedAsByKafka() throws IOException {
    var lines = Files.readAllLines(Path.of("../conformance/shard_for.csv"));
    lines.stream()
        .skip(1)
        .map(line -> line.split(",", -1))
        .forEach(
            row -> expect(Router.shardFor("t", row[2], Integer.parseInt(row[0])), "t/" + row[1]));
  }

  static void theRouterRetriesOnlyAMissingOrWrongOwner(Client client) throws Exception {
    var id = "bots/alice";
    var stop = new CompletableFuture<Void>();
    var worker =
        new Worker(
            client,
            "routed",
            TOPICS,
            Map.of("session_ms", 300000),
            shard -> shard.sleep(Integer.MAX_VALUE));
    try (var router = client.router("routed")) {
      try {
        expect(router.call(id, Duration.ZERO, owner -> owner), "no owner");
      } catch (NotOwnerException error) {
        expect(error.getMessage().contains(id), true);
      }
      var ended =
          spawn(
              () -> {
                worker.runUntil(stop);
                return null;
              });
      var firstCall = new CompletableFuture<Void>();
      long epoch =
          router
              .call(
                  id,
                  Duration.ofMinutes(5),
                  owner -> {
                    if (firstCall.complete(null)) throw new NotOwnerException();
                    return worker.shard(id, owner.ownerEpoch()).orElseThrow(NotOwnerException::new);
                  })
              .ownerEpoch();
      try {
        router.call(
            id,
            Duration.ZERO,
            owner -> {
              throw new IOException("lost");
            });
        throw new AssertionError("the error was swallowed");
      } catch (IOException error) {
        expect(error.getMessage(), "lost");
      }
      expect(worker.shard(id, epoch - 1), Optional.empty());
      stop.complete(null);
      expect(worker.shard(id, epoch), Optional.empty());
      ended.get();
    }
  }

  static void addOwner(Client client, String address) throws Exception {
    client.createShards("moving", List.of("alice"));
    client.call(
        "PUT",
        "/v1/groups/moved/members/" + UUID.randomUUID(),
        Map.of(
            "version", 0, "topics", List.of("moving"), "session_ms", 300000, "address", address));
  }

  static void aWatchFollowsItsGroupToAClusterWithLowerVersions(Throwaway older) throws Exception {
    var addresses = new LinkedBlockingQueue<String>();
    addOwner(older.client(), "to:80");
    try (var newer = new Throwaway()) {
      addOwner(newer.client(), "from:80");
      var client = new Client(List.of(newer.workers(), older.workers()));
      spawn(
          () -> {
            client.watch(
                "moved",
                owners -> {
                  var address = owners.get("moving/alice").address();
                  addresses.add(address);
                  return "from:80".equals(address);
                });
            return null;
          });
      expect(addresses.take(), "from:80");
    }
    expect(addresses.take(), "to:80");
  }

  static void aClosedRouterSendsNothing(Client client) throws Exception {
    var end = start(client, shard -> shard.sleep(Integer.MAX_VALUE));
    var router = client.router(GROUP);
    router.call("bots/alice", Duration.ofMinutes(5), owner -> owner);
    router.close();
    try {
      expect(router.call("bots/alice", Duration.ZERO, owner -> owner), "no owner");
    } catch (NotOwnerException expected) {
      end.call();
    }
  }

  static void aDrainWithoutADeadlineEndsWithASuccessor(Client client) throws Exception {
    var stop = new CompletableFuture<Void>();
    Map<String, Object> options = Map.of("session_ms", 300000, "drain_ms", Long.MAX_VALUE);
    var drained =
        spawn(
            () -> {
              new Worker(client, GROUP, TOPICS, options, shard -> stop.complete(null))
                  .runUntil(stop);
              return null;
            });
    stop.get();
    var end = start(client, shard -> shard.sleep(Integer.MAX_VALUE));
    drained.get();
    end.call();
  }

  public static void main(String[] args) throws Exception {
    try (var node = new Throwaway()) {
      node.client().createShards("bots", List.of("alice", "bob"));
      ownersAreSeenAndAFlushedOffsetOutlastsASession(node);
      workThatFailsOrFinishesAnOpenShardIsCalledAgain(node.client());
      shardsWaitForTheNextWorkerOfAName(node.client());
      aLateSaveIsNotFlushedAndNoWaitMeansLeaving(node.client());
      aWrongOptionIsAnErrorAtOnce(node.client());
      aMistakeEndsTheWorker(node.client());
      keysAreHashedAsByKafka();
      theRouterRetriesOnlyAMissingOrWrongOwner(node.client());
      aWatchFollowsItsGroupToAClusterWithLowerVersions(node);
      aClosedRouterSendsNothing(node.client());
      aDrainWithoutADeadlineEndsWithASuccessor(node.client());
      thePortIs9095UnlessOneIsNamed();
      anyCallSucceedsOrIsRejected(node.client());
    }
  }
}
