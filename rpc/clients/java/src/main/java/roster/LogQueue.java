package roster;

import java.lang.System.Logger.Level;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/**
 * Writes log lines in a thread of its own, for the code that renews or enforces the lease. That
 * must never wait for the log, which blocks if nobody reads it, as under Docker's blocking drivers.
 *
 * <p>The thread runs only while there are lines. One that stayed would keep the class loader of an
 * application that a servlet container has undeployed.
 */
final class LogQueue {
  static final int MAX_LINES = 1000; // Further ones are dropped, and counted.
  static final LogQueue SHARED = new LogQueue();

  private static final long FLUSH_TIMEOUT_MS = 1000;

  /** Each element writes a line, and stays in the queue until it has. */
  private final Queue<Runnable> lines = new ArrayDeque<>();

  private long droppedCount;
  private boolean hasThread;
  private boolean isBlocked; // A flush has timed out, and no line was written since.

  /** Queues a line for the {@link Log}. The cause may be null. */
  void log(Level level, String message, Throwable cause) {
    var time = Instant.now();
    add(() -> {
      Log.awaitRoom();
      Log.write(level, message, cause, time);
    });
  }

  synchronized void add(Runnable line) {
    if (lines.size() < MAX_LINES) {
      lines.add(line);
    } else {
      droppedCount++;
    }
    startWriting();
  }

  /** Waits until all lines are written, for a second at most. An interrupt remains set. */
  synchronized void flush() {
    startWriting();
    long deadlineNs = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(FLUSH_TIMEOUT_MS);
    try {
      while (!lines.isEmpty() && !isBlocked) {
        long leftNs = deadlineNs - System.nanoTime();
        isBlocked = leftNs <= 0;
        TimeUnit.NANOSECONDS.timedWait(this, leftNs);
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** This fails at the process's limit of threads. The next line or flush then tries again. */
  private synchronized void startWriting() {
    if (!hasThread && !lines.isEmpty()) {
      hasThread = Threads.trySpawn("log", this::writeLines).isPresent();
    }
  }

  private void writeLines() {
    for (var line = nextLine(); line != null; line = nextLine()) {
      try {
        line.run();
      } catch (Throwable ignored) {
        // An error of the application's handler must not end this thread, and cannot be logged.
      }
      lineWritten();
    }
  }

  /** Returns null if there is none. The thread must then end, since add() starts another. */
  private synchronized Runnable nextLine() {
    hasThread = !lines.isEmpty();
    return lines.peek();
  }

  private synchronized void lineWritten() {
    lines.remove();
    isBlocked = false;
    if (droppedCount > 0) {
      var message = "dropped %d lines while the log was blocked".formatted(droppedCount);
      droppedCount = 0;
      log(Level.WARNING, message, null);
    }
    notifyAll();
  }
}
