package roster;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Finds stalled work, logs it, and reports it in heartbeats. Callers hold the member's lock. */
final class Stalls {
  /** When the work has last called the library, and the line at which it was found later. */
  record Stall(long sinceNs, String location) {}

  private record Silence(OwnedShard shard, Thread thread, long sinceNs) {
    boolean isLocated() {
      return shard.lastStall != null && shard.lastStall.sinceNs() == sinceNs;
    }

    long durationMs() {
      return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - sinceNs);
    }
  }

  static final long DEFAULT_THRESHOLD_MS = 60_000;

  private static final long DUMP_INTERVAL_MS = 1000; // A thread dump stops all threads.
  private static final int MAX_REPORT_BYTES = 128 * 1024;
  private static final int ENTRY_BYTES = 75; // without its strings

  private final Events events;
  private final String applicationPackage;
  private long nextDumpAtMs;

  Stalls(WorkerContext context) {
    events = context.events;
    applicationPackage = rootPackage(context.work.getClass().getName());
  }

  /** Returns a heartbeat's "stalled". */
  Map<String, Object> report(
      Map<String, OwnedShard> shards, Map<String, Thread> running, long thresholdMs) {
    var stalled = find(shards, running, thresholdMs);
    locateNewStalls(stalled, thresholdMs);
    return toEntries(stalled.stream().filter(Silence::isLocated).toList());
  }

  static int count(Map<String, OwnedShard> shards, Map<String, Thread> running, long thresholdMs) {
    return find(shards, running, thresholdMs).size();
  }

  /** With a threshold of 0, no work is stalled. */
  private static List<Silence> find(
      Map<String, OwnedShard> shards, Map<String, Thread> running, long thresholdMs) {
    if (thresholdMs == 0) {
      return List.of();
    }
    var stalled = new ArrayList<Silence>();
    for (var entry : running.entrySet()) {
      var shard = shards.get(entry.getKey());
      var silence = new Silence(shard, entry.getValue(), shard.activity.silentSinceNs());
      if (silence.sinceNs() != 0 && silence.durationMs() > thresholdMs) {
        stalled.add(silence);
      }
    }
    return stalled;
  }

  private void locateNewStalls(List<Silence> stalled, long thresholdMs) {
    var unlocated = stalled.stream().filter(silence -> !silence.isLocated()).toList();
    if (unlocated.isEmpty() || Clock.nowMs() < nextDumpAtMs) {
      return;
    }
    var stacks = Thread.getAllStackTraces();
    var descriptions = new ArrayList<String>();
    for (var silence : unlocated) {
      var location = locate(stacks.get(silence.thread()));
      silence.shard().lastStall = new Stall(silence.sinceNs(), location);
      descriptions.add(silence.shard().id() + " (" + location + ")");
    }
    nextDumpAtMs = Clock.nowMs() + DUMP_INTERVAL_MS;
    events.warn("stalled for more than " + thresholdMs + " ms: " + Events.summarize(descriptions));
  }

  private static Map<String, Object> toEntries(List<Silence> stalled) {
    var entries = new HashMap<String, Object>();
    int bytes = 0;
    for (var silence : stalled) {
      var shard = silence.shard();
      var location = shard.lastStall.location();
      bytes += shard.id().length() + location.length() + ENTRY_BYTES;
      if (bytes >= MAX_REPORT_BYTES) {
        break;
      }
      var entry = new HashMap<String, Object>();
      entry.put("owner_epoch", shard.ownerEpoch());
      entry.put("silent_ms", silence.durationMs());
      entry.put("location", location);
      entries.put(shard.id(), entry);
    }
    return entries;
  }

  /** Names the innermost frame whose package begins like that of the work. */
  private String locate(StackTraceElement... stack) {
    for (var frame : stack) {
      if (applicationPackage.equals(rootPackage(frame.getClassName()))) {
        return frame.getFileName() + ":" + frame.getLineNumber() + " in " + frame.getMethodName();
      }
    }
    return "";
  }

  /** The first two components of a class's package, such as "com.example.". */
  private static String rootPackage(String className) {
    int firstDot = className.indexOf('.');
    int secondDot = className.indexOf('.', firstDot + 1);
    return className.substring(0, Math.max(firstDot, secondDot) + 1);
  }
}
