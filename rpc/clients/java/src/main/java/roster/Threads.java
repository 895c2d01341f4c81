package roster;

import java.util.Optional;

/** Starts and pauses the library's daemon threads. */
final class Threads {
  private Threads() {}

  static Thread spawn(String purpose, Runnable task) {
    // The first use of "+" on strings would delay the start of the watchdog's interpreted JVM.
    var thread = new Thread(task, "roster ".concat(purpose));
    thread.setDaemon(true);
    thread.start();
    return thread;
  }

  /** Like spawn(), but returns nothing if the process is at its limit of threads. */
  static Optional<Thread> trySpawn(String purpose, Runnable task) {
    try {
      return Optional.of(spawn(purpose, task));
    } catch (OutOfMemoryError noThread) {
      return Optional.empty();
    }
  }

  /** Sleeps. An interrupt ends the sleep, and remains set for the caller's loop to see. */
  static void pause(long ms) {
    try {
      Thread.sleep(ms);
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  static boolean isInterrupted() {
    return Thread.currentThread().isInterrupted();
  }
}
