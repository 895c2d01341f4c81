package roster;

import static roster.Client.warn;
import static roster.Clock.now;

import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import roster.Client.Answer;

/**
 * One membership in a group. It keeps the rules of a client, which docs/WORKERS.md names. Its
 * monitor guards its state.
 */
final class Member {
    static final int REST_MS = 1000; // after a refusal, and before work that has ended runs again

    private final Worker worker;
    private final String path;
    private final Map<String, Shard> shards = new HashMap<>();
    private final Set<String> running = new HashSet<>();
    private Keeper keeper;
    private long version; // what the cluster has said
    private Map<String, Object> share = Map.of(), release = Map.of();
    volatile long stopAt, end; // the promise
    private boolean isLeaving, isUrgent;
    private CompletableFuture<Answer> held; // takes the answer to a beat that the node may hold

    Member(Worker worker) {
        this.worker = worker;
        path = "/v1/groups/" + Client.quote(worker.group) + "/members/" + UUID.randomUUID();
    }

    /** Returns when the member has left or was removed, and none of its work runs. */
    void live() throws IOException, InterruptedException {
        keeper = new Keeper(path + "?back_ms=" + worker.backMs, worker.client.nodes.get(0));
        try {
            tellKeeper();
            while (!isDone()) {
                var answer = beat();
                int status = answer.status();
                if (Set.of(404, 409, 410, 429).contains(status) || (status == 401 && version > 0)) {
                    warn("a beat was refused: " + answer.told().get("message"), null);
                    if (status == 410) break;
                    Thread.sleep(REST_MS);
                } else if (status != 200 && status != 503) {
                    throw new RosterException(answer);
                }
            }
        } finally {
            synchronized (this) {
                stopAt = 0;
                leave();
                while (!running.isEmpty()) wait();
            }
            try {
                if (!isDone()) beat(); // Progress counts even if the answer is 410.
            } finally {
                keeper.dismiss(Math.max(end - now(), REST_MS));
            }
        }
    }

    private synchronized boolean isDone() {
        return isLeaving && (shards.size() + release.size() == 0 || now() >= end);
    }

    synchronized void leave() {
        isLeaving = true;
        shards.values().forEach(shard -> shard.dropped.countDown());
        hurry();
        notifyAll();
    }

    /** The next beat goes now, and the held one counts as lost. */
    synchronized void hurry() {
        isUrgent = true;
        if (held != null) held.complete(new Answer(503, Map.of()));
    }

    private Answer beat() {
        var saves = new HashMap<Shard, Long>();
        var finished = new HashMap<String, Long>();
        var future = new CompletableFuture<Answer>();
        long sent = now(), leftMs = Math.max(stopAt - sent, 0);
        synchronized (this) {
            long waitMs = isUrgent ? 0 : Math.min(leftMs / 2, Client.HOLD_MS);
            long timeoutMs = waitMs + (leftMs > 0 ? Math.max(leftMs / 4, 1000) : Client.ANSWER_MS);
            isUrgent = false;
            held = waitMs > 0 ? future : null;
            Map<String, Object> progress = new HashMap<>(), load = new HashMap<>();
            shards.forEach((id, shard) -> {
                if (shard.load != null) load.put(id, shard.load);
                if (shard.isFinished && !running.contains(id)) finished.put(id, shard.ownerEpoch());
                if (shard.saves == shard.answered) return;
                progress.put(id, shard.progress());
                saves.put(shard, shard.saves);
            });
            var released = new HashMap<>(release);
            released.keySet().removeAll(running);
            var beat = new HashMap<>(worker.about);
            beat.putAll(Map.of("version", sent < end ? version : 0, "wait_ms", waitMs,
                    "leaving", isLeaving && worker.backMs == 0,
                    "progress", progress, "released", released, "finished", finished, "load", load));
            future.completeAsync(() -> worker.client.attempt("PUT", path, beat, (int) timeoutMs),
                    task -> spawn("roster-beat", task));
        }
        var answer = future.join();
        synchronized (this) {
            isUrgent |= answer.status() != 200;
            if (answer.status() != 200) return answer;
            var refused = Json.object(answer.told().get("refused"));
            refused.forEach((id, why) -> warn("the progress of " + id + " did not count: " + why, null));
            saves.forEach((shard, count) -> {
                shard.answered = count;
                shard.isRefused = refused.containsKey(shard.id());
            });
            follow(answer.told(), sent);
            shards.forEach((id, shard) -> { // The next answer starts such work again.
                if (finished.containsKey(id) && refused.containsKey(id)) shard.isFinished = false;
            });
            notifyAll();
            return answer;
        }
    }

    /** Takes the promise, stops the work that the share does not name, and starts the rest. */
    private void follow(Map<String, Object> told, long sent) {
        long validMs = (Long) told.get("valid_ms");
        stopAt = sent + validMs * 2 / 3;
        end = sent + validMs;
        tellKeeper();
        version = (Long) told.get("version");
        release = Json.object(told.get("release"));
        share = isLeaving ? Map.of() : Json.object(told.getOrDefault("shards", share));
        shards.values().removeIf(shard -> {
            var start = Json.object(share.get(shard.id()));
            if (Long.valueOf(shard.ownerEpoch()).equals(start.get("owner_epoch"))) return false;
            shard.dropped.countDown();
            return !running.contains(shard.id()) && shard.answered == shard.saves;
        });
        share.forEach((id, start) -> {
            var shard = shards.computeIfAbsent(id, key -> new Shard(this, id, Json.object(start)));
            if (running.contains(id) || !shard.isMine()) return;
            spawn(id, () -> run(shard));
            running.add(id);
        });
    }

    private void run(Shard shard) {
        try {
            try {
                tellKeeper();
                if (shard.isMine()) worker.work.on(shard);
            } catch (Exception error) {
                warn("the work on " + shard.id() + " has failed", error);
            }
            shard.sleep(REST_MS);
        } catch (InterruptedException ignored) {
            // The rest is over.
        } finally {
            synchronized (this) {
                running.remove(shard.id());
                if (running.isEmpty()) tellKeeper();
                if (shard.isFinished || isLeaving) hurry();
                notifyAll();
            }
        }
    }

    private synchronized void tellKeeper() {
        keeper.tell(running.isEmpty() ? Keeper.NEVER : end, worker.client.nodes);
    }

    static void spawn(String name, Runnable task) {
        var thread = new Thread(task, name);
        thread.setDaemon(true);
        thread.start();
    }
}
