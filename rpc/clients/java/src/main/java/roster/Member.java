package roster;

import static roster.Clock.now;

import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/** One membership in a group, from its first beat to its DELETE. Its monitor guards its state. */
final class Member {
    static final int REST_MS = 1000; // after a refusal, and before work that has ended runs again
    // While work goes on, a silent node gets so long, or a ninth of the promise.
    static final int PROMPT_MS = 1000;

    private final Worker worker;
    private final String path;
    private final Map<String, Shard> shards = new HashMap<>();
    private final Set<String> running = new HashSet<>();
    private Keeper keeper;
    private Map<String, Object> share = Map.of(), release = Map.of();
    private long version, validMs, end;
    volatile long stopAt;
    private boolean isLeaving, isUrgent;

    Member(Worker worker) {
        this.worker = worker;
        path = Client.pathOf("groups", worker.group, "members", UUID.randomUUID().toString());
    }

    /** Returns when the member has left or was removed, and none of its work runs. */
    void live() throws IOException, InterruptedException {
        String farewell = worker.backMs > 0 ? path + "?back_ms=" + worker.backMs : path;
        keeper = new Keeper(worker.client, farewell);
        try {
            keepBeating();
        } finally {
            synchronized (this) {
                stopAt = 0;
                leave();
                while (!running.isEmpty()) wait();
            }
            try {
                if (!isDone()) beat(true);
            } catch (IOException expected) {
                // Progress counts even if the answer is 410.
            }
            try {
                if (now() < end) worker.client.call("DELETE", farewell, null);
            } catch (IOException error) {
                warn("could not leave, so the shards wait for the session's end", error);
            }
            keeper.dismiss();
        }
    }

    synchronized void leave() {
        isLeaving = true;
        shards.values().forEach(Shard::drop);
        hurry();
    }

    synchronized void hurry() {
        isUrgent = true;
        notifyAll();
    }

    private synchronized boolean isDone() {
        return isLeaving && (shards.isEmpty() || now() >= end);
    }

    private void keepBeating() throws RefusedException, InterruptedException {
        int failures = 0;
        while (!isDone()) {
            try {
                beat(failures > 0);
                failures = 0;
            } catch (RefusedException error) {
                boolean mayBeRenewed = error.status() == 401 && version > 0;
                if (!Set.of(404, 409, 410, 429).contains(error.status()) && !mayBeRenewed) throw error;
                warn("a beat was refused: " + error.getMessage(), null);
                if (error.status() == 410) return;
                Thread.sleep(REST_MS);
            } catch (IOException error) {
                if (++failures % 100 == 10) warn("no leader answers: " + error.getMessage(), null);
                Client.restAfter(failures);
            }
        }
    }

    private synchronized void beat(boolean isRepeated) throws IOException, InterruptedException {
        long sent = now();
        boolean mayWait = sent + validMs / 3 < stopAt && !isUrgent && !isRepeated;
        int waitMs = mayWait ? (int) Math.min(validMs / 4, Client.HOLD_MS) : 0;
        isUrgent = false;
        var report = new Report();
        var beat = new HashMap<>(worker.about);
        beat.putAll(Map.of("version", sent < end ? version : 0, "wait_ms", waitMs,
                "leaving", isLeaving && worker.backMs == 0, "progress", report.progress,
                "released", report.released, "finished", report.finished, "load", report.load));
        int answerMs = sent < stopAt ? Math.max(PROMPT_MS, (int) validMs / 9) : Client.ANSWER_MS;
        var told = ask(beat, mayWait, waitMs + answerMs);
        if (told == null) return;
        report.settle(Json.object(told.get("refused")));
        validMs = (Long) told.get("valid_ms");
        end = sent + validMs;
        tellKeeper();
        stopAt = sent + validMs * 2 / 3;
        follow(told);
        notifyAll();
    }

    /** Waits without the lock. Returns null if something urgent comes while the beat is held. */
    private Map<String, Object> ask(Object beat, boolean isHeld, int timeoutMs)
            throws IOException, InterruptedException {
        var call = new FutureTask<>(() -> worker.client.attempt("PUT", path, beat, timeoutMs));
        spawn("roster-beat", () -> {
            call.run();
            synchronized (this) {
                notifyAll();
            }
        });
        while (!call.isDone()) {
            if (isUrgent && isHeld) return null;
            wait();
        }
        try {
            return call.get();
        } catch (ExecutionException error) {
            if (error.getCause() instanceof IOException cause) throw cause;
            throw new IllegalStateException(error.getCause());
        }
    }

    /** Stops the work that the share does not name, and starts the work that it names. */
    private void follow(Map<String, Object> told) {
        version = (Long) told.get("version");
        release = Json.object(told.get("release"));
        share = Json.object(told.getOrDefault("shards", share));
        shards.forEach((id, shard) -> {
            Long epoch = (Long) Json.object(share.get(id)).get("owner_epoch");
            if (epoch == null || epoch != shard.ownerEpoch()) shard.drop();
        });
        if (isLeaving) return;
        share.forEach((id, start) -> {
            var shard = shards.computeIfAbsent(id, key -> new Shard(this, id, Json.object(start)));
            if (running.contains(id) || !shard.isMine() || now() < shard.restsUntil) return;
            spawn(id, () -> run(shard));
            running.add(id);
        });
    }

    private void run(Shard shard) {
        try {
            tellKeeper();
            if (shard.isMine()) worker.work.on(shard);
        } catch (Exception error) {
            warn("the work on " + shard.id() + " has failed", error);
        } finally {
            synchronized (this) {
                running.remove(shard.id());
                tellKeeper();
                if (now() < stopAt) shard.restsUntil = now() + REST_MS;
                if (shard.isFinished || isLeaving) hurry();
            }
        }
    }

    private synchronized void tellKeeper() {
        keeper.killAt(running.isEmpty() ? 0 : end);
    }

    static void spawn(String name, Runnable task) {
        var thread = new Thread(task, name);
        thread.setDaemon(true);
        thread.start();
    }

    static void warn(String message, Throwable cause) {
        System.getLogger("roster").log(System.Logger.Level.WARNING, message, cause);
    }

    /** What one beat says about the shards. */
    private final class Report {
        final Map<String, Object> progress = new HashMap<>(), released = new HashMap<>(release);
        final Map<String, Object> finished = new HashMap<>(), load = new HashMap<>();
        final Map<Shard, Long> saves = new HashMap<>();
        final List<String> over = new ArrayList<>();

        Report() {
            released.keySet().removeAll(running);
            shards.forEach((id, shard) -> {
                if (shard.saves > shard.savesAnswered) {
                    progress.put(id, shard.progress());
                    saves.put(shard, shard.saves);
                }
                if (shard.load != null) load.put(id, shard.load);
                if (running.contains(id)) return;
                if (shard.isFinished) finished.put(id, shard.ownerEpoch());
                if (shard.isDropped()) over.add(id);
            });
        }

        /** The cluster has heard it. */
        void settle(Map<String, Object> refused) {
            refused.forEach((id, why) -> warn("the progress of " + id + " did not count: " + why, null));
            saves.forEach((shard, count) -> {
                shard.savesAnswered = count;
                if (!refused.containsKey(shard.id())) shard.savesStored = count;
            });
            finished.keySet().forEach(id -> shards.get(id).isFinished = !refused.containsKey(id));
            over.forEach(shards::remove);
        }
    }
}
