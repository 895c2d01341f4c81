package roster;

import static roster.Keeper.*;
import static roster.Nodes.*;

import java.util.*;
import java.util.concurrent.*;

/** One membership, which keeps the rules of a client in docs/WORKERS.md. */
final class Member {
    static final int REST_MS = 1000;

    private final Worker worker;
    private final String path;
    private final Keeper keeper;
    final Map<String, Shard> shards = new HashMap<>();
    private final Set<String> running = new HashSet<>();
    private Map<String, Object> told = Map.of(), share = Map.of();
    private boolean isLeaving, isUrgent;
    private CompletableFuture<Answer> held;
    long beats, answered;
    volatile long stopAt, end; // the promise

    Member(Worker worker) throws Exception {
        this.worker = worker;
        path = "/v1/groups/%s/members/%s".formatted(quote(worker.group()), UUID.randomUUID());
        keeper = new Keeper(path + "?back_ms=" + worker.backMs(), worker.nodes().urls.get(0));
    }

    /** Returns when the membership and all its work have ended. */
    void live(CompletableFuture<?> stop, boolean hasJoined) throws Exception {
        stop.whenComplete((result, error) -> leave());
        try {
            tellKeeper();
            while (!isDone()) {
                var answer = beat();
                int status = answer.status();
                if (status == 200 || status == 503) continue;
                var message = "a beat was refused: " + answer;
                boolean mayPass = Set.of(404, 409, 410, 429).contains(status)
                        || status == 401 && (hasJoined || answered > 0);
                if (!mayPass) throw new java.io.IOException(message);
                warn(message, null);
                if (status == 410) break;
                Thread.sleep(REST_MS);
            }
        } finally {
            synchronized (this) {
                stopAt = 0;
                leave();
                while (!running.isEmpty()) wait();
            }
            try {
                if (!isDone()) beat(); // Progress counts even after 410.
            } finally {
                keeper.dismiss(Math.max(end - now(), REST_MS));
            }
        }
    }

    private synchronized boolean isDone() {
        return isLeaving && (shards.isEmpty() || now() >= end);
    }

    private synchronized void leave() {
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

    private Answer beat() throws Exception {
        long sent = now();
        var answer = send(sent).get();
        if (answer.status() == 200) follow(answer, sent);
        else hurry();
        return answer;
    }

    private synchronized CompletableFuture<Answer> send(long sent) {
        Map<String, Object> progress = new HashMap<>(), finished = new HashMap<>(),
                load = new HashMap<>(), beat = new HashMap<>(worker.options()),
                released = new HashMap<>(Json.object(told.get("release")));
        shards.forEach((id, shard) -> {
            if (shard.savedIn > answered) progress.put(id, shard.progress);
            if (shard.isFinished && !running.contains(id)) finished.put(id, shard.ownerEpoch());
            if (shard.load != null) load.put(id, shard.load);
        });
        released.keySet().removeAll(running);
        long leftMs = Math.min(Math.max(stopAt - sent, 0), 2 * HOLD_MS);
        long waitMs = isUrgent ? 0 : leftMs / 2;
        long timeoutMs = leftMs > 0 ? waitMs + Math.max(leftMs / 4, 1000) : ANSWER_MS;
        beat.remove("back_ms");
        beat.putAll(Map.of("version", sent < end ? told.get("version") : 0, "wait_ms", waitMs,
                "topics", worker.topics(), "leaving", isLeaving && worker.backMs() == 0,
                "progress", progress, "released", released, "finished", finished, "load", load));
        var answer = CompletableFuture.supplyAsync(
                () -> worker.nodes().attempt("PUT", path, beat, (int) timeoutMs), Keeper::spawn);
        held = waitMs > 0 ? answer : null;
        isUrgent = false;
        beats++;
        return answer;
    }

    /** Takes the promise, stops the work that the share does not name, and starts the rest. */
    private synchronized void follow(Answer answer, long sent) {
        told = answer.told();
        end = sent + (Long) told.get("valid_ms");
        stopAt = end - (end - sent) / 3;
        tellKeeper();
        answered = beats;
        share = isLeaving ? Map.of() : Json.object(told.getOrDefault("shards", share));
        shards.values().removeIf(shard -> {
            if (Json.object(told.get("refused")).get(shard.id()) instanceof String why) {
                warn("the progress of %s did not count: %s".formatted(shard.id(), why), null);
                shard.refusedIn = beats;
                // No beat says "finished" while work runs.
                if (!running.contains(shard.id())) shard.isFinished = false;
            }
            var epoch = Json.object(share.get(shard.id())).get("owner_epoch");
            if (Objects.equals(epoch, shard.ownerEpoch())) return false;
            shard.dropped.countDown();
            return !running.contains(shard.id()) && shard.savedIn <= answered;
        });
        share.forEach((id, start) -> {
            var shard = shards.computeIfAbsent(id, key -> new Shard(this, id, start));
            if (!running.contains(id) && shard.isMine() && now() >= shard.restsUntil) {
                spawn(() -> run(shard));
                running.add(id);
            }
        });
        notifyAll();
    }

    private void run(Shard shard) {
        try {
            tellKeeper();
            if (shard.isMine()) worker.work().on(shard);
        } catch (Throwable error) {
            warn("the work on %s has failed".formatted(shard.id()), error);
        } finally {
            synchronized (this) {
                running.remove(shard.id());
                tellKeeper();
                if (shard.isMine() || shard.isFinished) shard.restsUntil = now() + REST_MS;
                if (!shard.isMine()) hurry();
                notifyAll();
            }
        }
    }

    private synchronized void tellKeeper() {
        keeper.tell(running.isEmpty() ? Long.MAX_VALUE : end, worker.nodes().urls);
    }
}
