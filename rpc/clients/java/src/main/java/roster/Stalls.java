package roster;

import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Finds stalled work, logs it, and reports it in heartbeats. Callers hold the member's lock. */
final class Stalls {
  /** When the work has last called the library, and the line at which it was found later. */
  record Stall(long sinceNs, String location) {}

  private record Silence(ShardWork work, long sinceNs) {
    boolean isLocated() {
      return work.lastStall != null && work.lastStall.sinceNs() == sinceNs;
    }

    long durationMs() {
      return TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - sinceNs);
    }
  }

  private record Entry(OwnedShard shard, long silentMs, String location) {}

  static final long DEFAULT_THRESHOLD_MS = 60_000;

  private static final long DUMP_INTERVAL_MS = 1000; // A thread dump stops all threads.
  private static final int MAX_REPORT_BYTES = 128 * 1024;
  private static final int ENTRY_BYTES = 75; // without its strings

  private final WorkerContext context;
  private final Warmup warmup;
  private long nextDumpAtMs;

  Stalls(WorkerContext context, Warmup warmup) {
    this.context = context;
    this.warmup = warmup;
  }

  /** Returns a heartbeat's "stalled". */
  Map<String, Object> report(Collection<OwnedShard> shards, long thresholdMs) {
    var stalled = find(shards, thresholdMs);
    locateNewStalls(stalled, thresholdMs);
    var entries = new ArrayList<Entry>();
    for (var silence : stalled) {
      if (silence.isLocated()) {
        var work = silence.work();
        entries.add(new Entry(work.shard, silence.durationMs(), work.lastStall.location()));
      }
    }
    var waits = findWaits(shards, thresholdMs);
    logNewWaits(waits, thresholdMs);
    entries.addAll(waits);
    return toFields(entries);
  }

  int count(Collection<OwnedShard> shards, long thresholdMs) {
    return find(shards, thresholdMs).size() + findWaits(shards, thresholdMs).size();
  }

  /** Returns the assigned shards that have waited too long for prepare or discard. */
  private List<Entry> findWaits(Collection<OwnedShard> shards, long thresholdMs) {
    if (thresholdMs == 0) {
      return List.of();
    }
    var waits = new ArrayList<Entry>();
    for (var shard : shards) {
      var call = warmup.awaitedCall(shard.id);
      if (call.isEmpty()) {
        continue;
      }
      long waitedMs = Clock.nowMs() - shard.assignedAtMs;
      if (waitedMs > thresholdMs) {
        waits.add(new Entry(shard, waitedMs, call.get()));
      }
    }
    return waits;
  }

  private void logNewWaits(List<Entry> waits, long thresholdMs) {
    var descriptions = new ArrayList<String>();
    for (var entry : waits) {
      if (!entry.shard().hasLoggedWait) {
        entry.shard().hasLoggedWait = true;
        descriptions.add(entry.shard().id + " (" + entry.location() + ")");
      }
    }
    if (!descriptions.isEmpty()) {
      warn(descriptions, thresholdMs);
    }
  }

  /** With a threshold of 0, no work is stalled. */
  private static List<Silence> find(Collection<OwnedShard> shards, long thresholdMs) {
    if (thresholdMs == 0) {
      return List.of();
    }
    var stalled = new ArrayList<Silence>();
    for (var shard : shards) {
      if (!shard.work.isRunning()) {
        continue;
      }
      var silence = new Silence(shard.work, shard.work.activity.silentSinceNs());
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
      var location = locate(stacks.get(silence.work().thread()));
      silence.work().lastStall = new Stall(silence.sinceNs(), location);
      descriptions.add(silence.work().id() + " (" + location + ")");
    }
    nextDumpAtMs = Clock.nowMs() + DUMP_INTERVAL_MS;
    warn(descriptions, thresholdMs);
  }

  private void warn(List<String> descriptions, long thresholdMs) {
    context.events.warn(
        "stalled for more than " + thresholdMs + " ms: " + Events.summarize(descriptions));
  }

  private static Map<String, Object> toFields(List<Entry> entries) {
    var fields = new HashMap<String, Object>();
    int bytes = 0;
    for (var entry : entries) {
      bytes += entry.shard().id.length() + entry.location().length() + ENTRY_BYTES;
      if (bytes >= MAX_REPORT_BYTES) {
        break;
      }
      var field = new HashMap<String, Object>();
      field.put("owner_epoch", entry.shard().ownerEpoch);
      field.put("silent_ms", entry.silentMs());
      field.put("location", entry.location());
      fields.put(entry.shard().id, field);
    }
    return fields;
  }

  /** Names the innermost frame whose package begins like that of the work. */
  private String locate(StackTraceElement... stack) {
    var applicationPackage = rootPackage(context.work.getClass().getName());
    for (var frame : stack) {
      if (applicationPackage.equals(rootPackage(frame.getClassName()))) {
        return describe(frame);
      }
    }
    return "";
  }

  static String describe(StackTraceElement frame) {
    return frame.getFileName() + ":" + frame.getLineNumber() + " in " + frame.getMethodName();
  }

  /** The first two components of a class's package, such as "com.example.". */
  private static String rootPackage(String className) {
    int firstDot = className.indexOf('.');
    int secondDot = className.indexOf('.', firstDot + 1);
    return className.substring(0, Math.max(firstDot, secondDot) + 1);
  }
}
