package roster;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;

/** Reports stalled work and lag in heartbeats. Callers hold the member's lock. */
final class Health {
  static final long DEFAULT_STALL_MS = 60_000;
  private static final long DUMP_INTERVAL_MS = 1000; // A thread dump stops all threads.
  private static final int MAX_FIELD_BYTES = 128 * 1024;
  private static final int STALL_BYTES = 75, LAG_BYTES = 15; // of an entry, without its strings

  private final Member member;
  private long nextDumpAt;

  Health(Member member) {
    this.member = member;
  }

  void reportLag(Map<String, Object> heartbeat) {
    var lags = new HashMap<String, Object>();
    int bytes = 0;
    for (var shard : member.shards.values()) {
      if (shard.lag < 0 || bytes >= MAX_FIELD_BYTES) continue;
      lags.put(shard.id(), shard.lag);
      bytes += shard.id().length() + LAG_BYTES;
    }
    if (!lags.isEmpty()) heartbeat.put("lag", lags);
  }

  void reportStalls(Map<String, Object> heartbeat, Map<String, Thread> running, long stallMs) {
    var stalls = new HashMap<String, Object>();
    var started = new ArrayList<String>();
    Map<Thread, StackTraceElement[]> stacks = null;
    int bytes = 0;
    for (var id : running.keySet()) {
      var shard = member.shards.get(id);
      long since = shard.silentSinceNs(), silentMs = (System.nanoTime() - since) / 1_000_000;
      if (since == 0 || stallMs == 0 || silentMs <= stallMs) continue;
      if (shard.stalledSinceNs != since) {
        if (stacks == null && Watchdog.now() < nextDumpAt) continue;
        if (stacks == null) stacks = Thread.getAllStackTraces();
        shard.stalledSinceNs = since;
        shard.location = locate(stacks.get(running.get(id)));
        started.add(id + " (" + shard.location + ")");
      }
      bytes += id.length() + shard.location.length() + STALL_BYTES;
      if (bytes >= MAX_FIELD_BYTES) continue;
      stalls.put(
          id,
          Map.of(
              "owner_epoch",
              shard.ownerEpoch(),
              "silent_ms",
              silentMs,
              "location",
              shard.location));
    }
    if (!stalls.isEmpty()) heartbeat.put("stalled", stalls);
    if (started.isEmpty()) return;
    nextDumpAt = Watchdog.now() + DUMP_INTERVAL_MS;
    member.worker.events.warn(
        "stalled for more than " + stallMs + " ms: " + Events.summarize(started), null);
  }

  /** Names the innermost frame whose package begins like that of the work. */
  private String locate(StackTraceElement... stack) {
    var application = rootPackage(member.worker.work.getClass().getName());
    return Arrays.stream(stack)
        .filter(f -> application.equals(rootPackage(f.getClassName())))
        .map(f -> f.getFileName() + ":" + f.getLineNumber() + " in " + f.getMethodName())
        .findFirst()
        .orElse("");
  }

  /** The first two components of a class's package, such as "com.example.". */
  private static String rootPackage(String name) {
    int first = name.indexOf('.');
    return name.substring(0, Math.max(first, name.indexOf('.', first + 1)) + 1);
  }
}
