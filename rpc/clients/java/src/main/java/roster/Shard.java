package roster;

import static roster.Keeper.now;

import java.util.*;
import java.util.concurrent.*;

/** A shard under one owner epoch. */
public final class Shard {
    private final Member member;
    private final String id;
    final CountDownLatch dropped = new CountDownLatch(1);
    volatile Map<String, Object> progress;
    volatile boolean isFinished;
    volatile Double load;
    long savedInBeat, refusedInBeat = -1;
    long restsUntil;

    Shard(Member member, String id, Object start) {
        this.member = member;
        this.id = id;
        progress = Json.object(start);
    }

    /** "topic/name" */
    public String id() { return id; }

    public String topic() { return id.split("/")[0]; }

    public String name() { return id.split("/")[1]; }

    /** Send it along with each write to a store that can compare it. */
    public long ownerEpoch() { return (Long) progress.get("owner_epoch"); }

    /** What was saved last, here or by an earlier owner. */
    public long offset() { return (Long) progress.get("offset"); }

    public String text() { return (String) progress.get("text"); }

    public long timeMs() { return (Long) progress.getOrDefault("time", -1L); }

    /** Ask before each piece of work. If it is false, save and return. */
    public boolean isMine() {
        return dropped.getCount() > 0 && !isFinished && now() < member.stopAt;
    }

    /** Sleeps, but no longer than the shard is mine. Returns isMine(). */
    public boolean sleep(long ms) throws InterruptedException {
        for (long until = now() + Math.min(ms, Long.MAX_VALUE / 2); isMine() && now() < until; ) {
            dropped.await(Math.min(until, member.stopAt) - now(), TimeUnit.MILLISECONDS);
        }
        return isMine();
    }

    public void save(long offset) { save(offset, "", -1); }

    /** Notes where the next owner begins. The next beat stores it, before any handover. */
    public void save(long offset, String text, long timeMs) {
        synchronized (member) {
            progress = Map.of("owner_epoch", ownerEpoch(), "offset", offset, "text", text,
                    "time", timeMs);
            savedInBeat = member.beatsSent + 1;
            if (member.shards.get(id) != this) refusedInBeat = savedInBeat; // No beat takes this.
        }
    }

    /** Waits until the cluster has what was saved. Returns false if that is not certain. */
    public boolean flush() throws InterruptedException {
        synchronized (member) {
            long beat = savedInBeat;
            member.hurry();
            while (member.beatsAnswered < beat && now() < member.stopAt) {
                TimeUnit.MILLISECONDS.timedWait(member, member.stopAt - now());
            }
            return member.beatsAnswered >= beat && refusedInBeat < beat;
        }
    }

    /** Says that this sealed shard was read to its end. Return afterwards. */
    public void finish() { isFinished = true; }

    /** Says how much work the shard is, in the group's common unit. */
    public void reportLoad(double load) { this.load = Double.isFinite(load) ? load : null; }
}
