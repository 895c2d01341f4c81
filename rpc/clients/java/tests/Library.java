import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import roster.Client;
import roster.RosterException;
import roster.Shard.Position;
import roster.Throwaway;
import roster.Worker;

/** What the conformance suite does not reach. */
public class Library {
    static final String GROUP = "night crew";
    static final List<String> TOPICS = List.of("bots");

    static void expect(Object got, Object wanted) {
        if (!wanted.equals(got)) throw new AssertionError("got " + got + ", wanted " + wanted);
    }

    static void ownersAreSeenAndFlushedProgressOutlastsASession(Throwaway node) throws Exception {
        var client = node.client();
        var saved = new Position(7, "page \"4\"\n\\ \u00e9", 1700L);
        var starts = new LinkedBlockingQueue<>();
        var views = new LinkedBlockingQueue<Map<String, Client.Owner>>();
        try (var worker = new Worker(client, GROUP, TOPICS, shard -> {
            if (shard.name().equals("alice")) {
                var first = shard.position();
                shard.save(new Position(7, "x".repeat(5000), null));
                boolean isRefused = !shard.flush();
                shard.save(saved);
                shard.reportLoad(1.5);
                starts.add(isRefused && shard.flush() ? first : "not flushed");
            }
            shard.sleep(Long.MAX_VALUE);
        })) {
            worker.address("here:80").sessionMs(300000).start();
            expect(starts.take(), new Position(0, "", null));
            var watcher = Executors.newSingleThreadExecutor();
            watcher.submit(() -> {
                client.watch(GROUP, owners -> views.add(owners) && owners.size() == 2);
                return null;
            });
            watcher.shutdown();
            expect(views.take().get("bots/bob"), client.owner(GROUP, "bots/bob").orElseThrow());
            client.deleteShards("bots", List.of("bob"));
            var owner = client.owner(GROUP, "bots/alice").orElseThrow();
            expect(owner.address(), "here:80");
            var view = views.take();
            while (view.size() == 2) view = views.take();
            expect(view, Map.of("bots/alice", owner));
            node.expire(owner.member());
            expect(starts.take(), saved);
        }
        expect(client.owner(GROUP, "bots/alice"), Optional.empty());
    }

    static void workThatFailsOrFinishesAnOpenShardIsCalledAgain(Client client) throws Exception {
        client.createShards("bots", List.of("carol", "dave"));
        var calls = Map.of("alice", new CountDownLatch(2), "carol", new CountDownLatch(2));
        try (var worker = new Worker(client, GROUP, TOPICS, shard -> {
            if (shard.name().equals("dave")) { // Work is called again with an answer, which must not be held.
                while (shard.sleep(100)) shard.flush();
                return;
            }
            calls.get(shard.name()).countDown();
            if (shard.name().equals("alice")) shard.save(-1);
            shard.finish();
        })) {
            worker.sessionMs(300000).start();
            for (var one : calls.values()) one.await();
        }
    }

    static void aMistakeEndsTheWorker(Client client) {
        try {
            new Worker(client, GROUP, TOPICS, shard -> {}).sessionMs(1).run();
            throw new AssertionError("a session of 1 ms was accepted");
        } catch (CompletionException error) {
            expect(((RosterException) error.getCause()).status, 400);
        }
    }

    public static void main(String[] args) throws Exception {
        try (var node = new Throwaway()) {
            node.client().createShards("bots", List.of("alice", "bob"));
            ownersAreSeenAndFlushedProgressOutlastsASession(node);
            workThatFailsOrFinishesAnOpenShardIsCalledAgain(node.client());
            aMistakeEndsTheWorker(node.client());
        }
    }
}
