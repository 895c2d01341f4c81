package roster;

import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** A shard under one owner epoch. */
public final class Shard {
    /** Where the work on a shard stands. The time may be null. */
    public record Position(long offset, String text, Long timeMs) {
        public Position {
            Objects.requireNonNull(text);
        }
    }

    private final Member member;
    private final String id;
    private final long ownerEpoch;
    final CountDownLatch dropped = new CountDownLatch(1);
    private volatile Position position;
    volatile boolean isFinished;
    volatile Double load;
    // The member's lock guards the rest.
    long saves, answered; // how many saves there were, and the cluster has heard
    boolean isRefused;

    Shard(Member member, String id, Map<String, Object> start) {
        this.member = member;
        this.id = id;
        ownerEpoch = (Long) start.get("owner_epoch");
        position = new Position(
                (Long) start.get("offset"), (String) start.get("text"), (Long) start.get("time"));
    }

    /** "topic/name" */
    public String id() { return id; }

    public String topic() { return id.split("/")[0]; }

    public String name() { return id.split("/")[1]; }

    /** Send it along with each write to a store that can compare it. */
    public long ownerEpoch() { return ownerEpoch; }

    /** What was saved last, here or by an earlier owner. */
    public Position position() { return position; }

    public long offset() { return position.offset(); }

    /** Ask before each piece of work. If it is false, save and return. */
    public boolean isMine() {
        return dropped.getCount() > 0 && !isFinished && Clock.now() < member.stopAt;
    }

    /** Sleeps, but no longer than the shard is mine. Returns isMine(). */
    public boolean sleep(long ms) throws InterruptedException {
        long began = Clock.now();
        for (long now = began; isMine() && now - began < ms; now = Clock.now()) {
            dropped.await(Math.min(ms - (now - began), member.stopAt - now), TimeUnit.MILLISECONDS);
        }
        return isMine();
    }

    public void save(long offset) {
        save(new Position(offset, "", null));
    }

    /** Notes where the next owner begins. The next beat stores it, before any handover. */
    public void save(Position next) {
        synchronized (member) {
            if (next.offset() < offset()) {
                throw new IllegalArgumentException("the offset of " + id + " must not fall");
            }
            position = next;
            saves++;
        }
    }

    /** Waits until the cluster has what was saved. Returns false if that is not certain. */
    public boolean flush() throws InterruptedException {
        synchronized (member) {
            long wanted = saves;
            member.hurry();
            while (answered < wanted && Clock.now() < member.stopAt) {
                TimeUnit.MILLISECONDS.timedWait(member, member.stopAt - Clock.now());
            }
            return answered >= wanted && !isRefused;
        }
    }

    /** Says that this sealed shard has been read to its end. Return afterwards. */
    public void finish() { isFinished = true; }

    /** Says how much work the shard is, in a unit that the whole group uses. */
    public void reportLoad(double load) { this.load = Double.isFinite(load) ? load : null; }

    Map<String, Object> progress() {
        var progress = new HashMap<String, Object>(
                Map.of("owner_epoch", ownerEpoch, "offset", offset(), "text", position.text()));
        progress.put("time", position.timeMs());
        return progress;
    }
}
