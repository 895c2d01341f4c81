package roster;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** Notices a sync or a callback that does not return, since all later ones wait for it. */
final class SlowCalls {
  /** One that has begun. */
  static final class Call {
    private final String subject;
    private final long beganAtMs = Clock.nowMs();
    private long warnedAtMs = beganAtMs;

    private Call(String subject) {
      this.subject = subject;
    }
  }

  static volatile long warningIntervalMs = 60_000; // Tests shorten it.

  private final Set<Call> running = new HashSet<>();

  synchronized Call begin(String subject) {
    var call = new Call(subject);
    running.add(call);
    return call;
  }

  synchronized void end(Call call) {
    running.remove(call);
  }

  /** Returns the warnings that are due, and notes that they are not due again for a while. */
  synchronized List<String> takeWarnings(long nowMs) {
    var warnings = new ArrayList<String>();
    for (var call : running) {
      if (nowMs - call.warnedAtMs >= warningIntervalMs) {
        call.warnedAtMs = nowMs;
        long seconds = TimeUnit.MILLISECONDS.toSeconds(nowMs - call.beganAtMs);
        warnings.add(
            call.subject + " has not returned for " + seconds + " s; later ones wait for it");
      }
    }
    return warnings;
  }
}
