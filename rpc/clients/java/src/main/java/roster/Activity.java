package roster;

import java.util.concurrent.atomic.AtomicInteger;

/** Tracks when the work on one shard has last called the library, to detect a stall. */
final class Activity {
  private final AtomicInteger waits = new AtomicInteger(); // sleeps and flushes in progress
  private volatile long calledAtNs; // 0 until this attempt of the work has made a call
  private volatile boolean isRouted;
  private volatile boolean hasSlept;

  /** Begins a new attempt of the work. */
  void reset() {
    calledAtNs = 0;
    isRouted = false;
    hasSlept = false;
  }

  void called() {
    calledAtNs = System.nanoTime();
  }

  void routed() {
    isRouted = true;
  }

  void beginSleep() {
    beginWait();
    hasSlept = true;
  }

  void beginWait() {
    called();
    waits.incrementAndGet();
  }

  void endWait() {
    called();
    waits.decrementAndGet();
  }

  /** Returns the System.nanoTime() of the last call, or 0 if the silence does not count. */
  long silentSinceNs() {
    // The calls of a routed shard may all come from request handlers, unless one was sleep().
    boolean mayAwaitRequests = isRouted && !hasSlept;
    if (waits.get() > 0 || mayAwaitRequests) {
      return 0;
    }
    return calledAtNs;
  }
}
