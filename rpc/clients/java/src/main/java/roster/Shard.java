package roster;

import static roster.Watchdog.now;

import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** A shard under one owner epoch. */
public final class Shard {
  private final Member member;
  private final String id;
  private final CountDownLatch dropped = new CountDownLatch(1);
  final Failures failures = new Failures();
  volatile Map<String, Object> saved;
  volatile boolean isFinished;
  volatile Double load;
  long savedSeq; // the first heartbeat that can carry the saved offset
  long sentSeq, ackedSeq, rejectedSeq = -1; // the last ones that carried an offset, by outcome
  long restartAt, droppedAt = Long.MAX_VALUE;
  boolean isOverdue;
  volatile long lag = -1;
  private final AtomicInteger waits = new AtomicInteger(); // running sleeps and flushes
  private volatile long calledAtNs; // 0 until this attempt of the work has called a method
  // The calls of a routed shard may all come from request handlers, unless one is sleep().
  volatile boolean isRouted, hasSlept;
  long stalledSinceNs; // of the latest stall
  String location; // likewise

  Shard(Member member, String id, Object start) {
    this.member = member;
    this.id = id;
    saved = Json.object(start);
  }

  /** Asks the work to stop permanently. */
  void drop() {
    droppedAt = Math.min(droppedAt, now());
    dropped.countDown();
  }

  boolean hasPendingOffset() {
    return savedSeq > ackedSeq;
  }

  boolean mayRun() {
    return dropped.getCount() > 0 && !isFinished && now() < member.stopAt;
  }

  void resetActivity() {
    calledAtNs = 0;
    isRouted = hasSlept = false;
  }

  /** Returns 0 if the silence does not count. */
  long silentSinceNs() {
    return waits.get() > 0 || isRouted && !hasSlept ? 0 : calledAtNs;
  }

  private void called() {
    calledAtNs = System.nanoTime();
  }

  private void addWaits(int count) {
    called();
    waits.addAndGet(count);
  }

  /** "topic/name" */
  public String id() {
    return id;
  }

  public String topic() {
    return id.split("/")[0];
  }

  public String name() {
    return id.split("/")[1];
  }

  /** A fencing token: pass it with each write to an external store. */
  public long ownerEpoch() {
    return (Long) saved.get("owner_epoch");
  }

  /** The last offset saved by this or an earlier owner. */
  public long offset() {
    return (Long) saved.get("offset");
  }

  public String text() {
    return (String) saved.getOrDefault("text", "");
  }

  public long timeMs() {
    return (Long) saved.getOrDefault("time", -1L);
  }

  /** Check before each unit of work. If it is false, save and return. */
  public boolean isMine() {
    called();
    return mayRun();
  }

  /** Sleeps, but wakes early when the work must stop. Returns isMine(). */
  public boolean sleep(long ms) throws InterruptedException {
    long until = now() + Math.min(ms, Long.MAX_VALUE / 2);
    addWaits(1);
    hasSlept = true;
    try {
      while (mayRun() && now() < until) {
        dropped.await(Math.min(until, member.stopAt) - now(), TimeUnit.MILLISECONDS);
      }
    } finally {
      addWaits(-1);
    }
    return mayRun();
  }

  public void save(long offset) {
    save(offset, "", -1);
  }

  /** Sets the offset to resume from. The next heartbeat commits it, before any handover. */
  public void save(long offset, String text, long timeMs) {
    called();
    if (offset < 0) throw new IllegalArgumentException("offset must not be negative");
    long maxBytes = member.worker.maxTextBytes;
    if (timeMs >= 0) maxBytes -= ("ts=" + timeMs + " ").length(); // stored before the text
    if (text.indexOf(0) >= 0
        || !StandardCharsets.UTF_8.newEncoder().canEncode(text)
        || text.getBytes(StandardCharsets.UTF_8).length > maxBytes) {
      throw new IllegalArgumentException(
          "text must have at most " + maxBytes + " bytes, and no NUL or unpaired surrogate");
    }
    synchronized (member) {
      if (offset > offset()) member.worker.hasSucceeded = true;
      var entry =
          new HashMap<String, Object>(Map.of("owner_epoch", ownerEpoch(), "offset", offset));
      if (!text.isEmpty()) entry.put("text", text);
      if (timeMs != -1) entry.put("time", timeMs);
      saved = entry;
      savedSeq = member.sentSeq + 1;
      if (member.shards.get(id) != this) rejectedSeq = savedSeq; // Released.
    }
  }

  /** Waits until the saved offset is committed. Returns false if unconfirmed. */
  public boolean flush() throws InterruptedException {
    synchronized (member) {
      long heartbeat = savedSeq;
      member.wakeup();
      addWaits(1);
      try {
        while (ackedSeq < heartbeat && rejectedSeq < heartbeat && now() < member.stopAt) {
          TimeUnit.MILLISECONDS.timedWait(member, member.stopAt - now());
        }
      } finally {
        addWaits(-1);
      }
      return ackedSeq >= heartbeat && rejectedSeq < heartbeat;
    }
  }

  /** Says that this sealed shard was read to its end. Return afterwards. */
  public void finish() {
    called();
    isFinished = true;
  }

  /** Reports the shard's load for balancing, in a unit common to the group. */
  public void reportLoad(double load) {
    called();
    this.load = Double.isFinite(load) ? load : null;
  }

  /** Reports by how many offsets the work is behind. A negative lag counts as 0. */
  public void reportLag(long lag) {
    called();
    this.lag = Math.max(lag, 0);
  }
}
