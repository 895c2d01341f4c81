package roster;

import java.util.Map;

/** Counts the consecutive failures of the work on one shard. The member's lock guards it. */
final class Failures {
  private static final long MAX_BACKOFF_MS = 10_000;
  private static final long RECOVERY_MS = 60_000; // Work that runs this long counts as a success.
  private static final long PROGRESS_RECOVERY_MS = 5000; // the same, if it has raised its offset
  private static final int MAX_DOUBLINGS = 16; // More could overflow.
  private static final int MAX_ERROR_LENGTH = 512;
  private static final int COUNT_TO_MOVE = 3; // The cluster moves a shard at this count.

  boolean mustReport; // until the cluster has acknowledged a count of 0
  int failedLoads; // of the shard's copy. They count only if the work fails too.
  private int count;
  private String lastError;
  private long startedAtMs = Clock.NEVER;
  private long startOffset; // at which the current call of the work began
  private boolean hasProgressed; // The current call has saved an offset above startOffset.
  private long resetSeq; // the last heartbeat that carried a count of 0

  void started(long offset) {
    startedAtMs = Clock.nowMs();
    startOffset = offset;
    hasProgressed = false;
  }

  void saved(long offset) {
    if (offset > startOffset) {
      hasProgressed = true;
    }
  }

  /**
   * Whether the running call has ended the run of failures. Progress alone does not, since work
   * that saves once and then fails at once must still move to another worker.
   */
  boolean hasRecovered() {
    long requiredMs = hasProgressed ? PROGRESS_RECOVERY_MS : RECOVERY_MS;
    return Clock.nowMs() - startedAtMs >= requiredMs;
  }

  boolean isFailing() {
    return count > 0 && !hasRecovered();
  }

  /** The error is null if the work has returned. Returns the back-off in milliseconds. */
  long ended(Throwable error, boolean isFinished) {
    // A finish may still be rejected, and repeated rejections must add up.
    boolean hasSucceeded = error == null && !isFinished;
    if (hasSucceeded || hasRecovered()) {
      count = 0;
      failedLoads = 0;
    }
    startedAtMs = Clock.NEVER;
    if (error == null) {
      return Member.BACKOFF_MS;
    }
    return add(error);
  }

  /** Counts a failure. Returns the back-off in milliseconds. */
  long add(Throwable error) {
    lastError = describe(error);
    mustReport = true;
    count += failedLoads;
    failedLoads = 0;
    long backoffMs = Member.BACKOFF_MS << Math.min(count, MAX_DOUBLINGS);
    count++;
    return Math.min(backoffMs, MAX_BACKOFF_MS);
  }

  /** Records that the work cannot start, with a count that moves the shard. */
  void blocked(Throwable error) {
    add(error);
    count = Math.max(count, COUNT_TO_MOVE);
  }

  void unblocked() {
    count = 0;
  }

  /** The error and its causes. The length limit also ends a cycle of causes. */
  private static String describe(Throwable error) {
    var text = new StringBuilder(error.toString());
    var cause = error.getCause();
    while (cause != null && text.length() < MAX_ERROR_LENGTH) {
      text.append("; caused by ").append(cause);
      cause = cause.getCause();
    }
    return text.substring(0, Math.min(text.length(), MAX_ERROR_LENGTH)).replace('\0', '?');
  }

  /** Returns the shard's entry for the heartbeat with the number seq. */
  Map<String, Object> report(long ownerEpoch, long seq) {
    if (!isFailing()) {
      count = 0;
      lastError = "";
      resetSeq = seq;
    }
    return Map.of("owner_epoch", ownerEpoch, "count", count, "last_error", lastError);
  }

  void acknowledged(long seq) {
    if (count == 0 && resetSeq == seq) {
      mustReport = false;
    }
  }
}
