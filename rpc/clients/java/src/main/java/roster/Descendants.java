package roster;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/**
 * The processes that a worker has started, and that are to end with it. That excludes a daemon,
 * which has its own session, and another worker, which has its own tag.
 *
 * <p>After a crash they have another parent, and they may have their own process group and
 * environment. They are therefore tagged with a soft RLIMIT_RSS: Linux does not enforce that limit
 * (getrlimit(2)), and preserves it across fork and exec. Python uses another limit, so that its tag
 * stays on a child that runs this library.
 *
 * <p>The watchdog's path has no lambda and no "+" on strings, whose first use would delay the
 * takeover.
 */
final class Descendants {
  private static final List<String> PRLIMIT_PATHS = List.of("/usr/bin/prlimit", "/bin/prlimit");
  private static final int PID_BITS = 22; // proc(5), pid_max
  private static final int EXIT_POLL_INTERVAL_MS = 2;

  // The fields of /proc/PID/stat, counted from the one after the command.
  private static final int STATE = 0;
  private static final int SESSION = 3;
  private static final int THREAD_COUNT = 17;
  private static final int START_TIME = 19;
  private static final int RSS_LIMIT = 22; // gVisor may lack /proc/PID/limits.

  private final long worker;
  private final String session;
  private final String tag; // empty if they cannot be found

  /** The worker and each of its watchdogs get the same tag. The worker must still run. */
  Descendants(long worker) {
    this.worker = worker;
    var stat = statIfAlive(worker);
    if (stat.isEmpty() || !hasOwnProc()) {
      session = "";
      tag = "";
      return;
    }
    session = stat.get(SESSION);
    // No other process has had this pid at this time.
    tag = Long.toString(1L << 62 | Long.parseLong(stat.get(START_TIME)) << PID_BITS | worker);
  }

  /** Tags the processes that the worker starts from now on. Java itself cannot set a limit. */
  void tagFromNowOn() throws IOException, InterruptedException {
    var prlimit = PRLIMIT_PATHS.stream().filter(path -> new File(path).canExecute()).findFirst();
    if (tag.isEmpty() || prlimit.isEmpty() || hasTag(statIfAlive(worker))) {
      return;
    }
    new ProcessBuilder(prlimit.get(), "--pid=" + worker, "--rss=" + tag + ":").start().waitFor();
  }

  /** Repeats the search, since a process may fork before it is killed. */
  void killAndWait() {
    while (kill() > 0) {
      Threads.pause(EXIT_POLL_INTERVAL_MS);
    }
  }

  /** Returns how many processes it has signaled. Those of another user do not count. */
  int kill() {
    int count = 0;
    for (var name : Objects.requireNonNullElse(new File("/proc").list(), new String[0])) {
      if (!Character.isDigit(name.charAt(0)) || !contains(Long.parseLong(name))) {
        continue;
      }
      var process = ProcessHandle.of(Long.parseLong(name));
      boolean isSignaled = process.isPresent() && process.get().destroyForcibly();
      if (isSignaled) {
        count++;
      }
    }
    return count;
  }

  private boolean contains(long pid) {
    // Without setsid(1), the watchdog is in the worker's session.
    if (tag.isEmpty() || pid == worker || pid == ProcessHandle.current().pid()) {
      return false;
    }
    var stat = statIfAlive(pid);
    return hasTag(stat) && session.equals(stat.get(SESSION));
  }

  private boolean hasTag(List<String> stat) {
    return !stat.isEmpty() && tag.equals(stat.get(RSS_LIMIT));
  }

  /** The /proc of another PID namespace has other numbers. */
  private static boolean hasOwnProc() {
    try {
      var self = Files.readSymbolicLink(Path.of("/proc/self"));
      return self.toString().equals(Long.toString(ProcessHandle.current().pid()));
    } catch (IOException notLinux) {
      return false;
    }
  }

  private static List<String> statIfAlive(long pid) {
    var text = readStat(pid);
    if (text.isEmpty()) {
      return List.of();
    }
    // The command is in parentheses, and may contain any character.
    var stat = List.of(text.substring(text.lastIndexOf(')') + 2).split(" "));
    // The state is that of the first thread, which may exit before the others.
    boolean hasExited = "Z".equals(stat.get(STATE)) && "1".equals(stat.get(THREAD_COUNT));
    return hasExited ? List.of() : stat;
  }

  private static String readStat(long pid) {
    try (var input = new FileInputStream("/proc/".concat(Long.toString(pid)).concat("/stat"))) {
      return new String(input.readAllBytes(), ISO_8859_1);
    } catch (IOException hasEnded) {
      return "";
    }
  }
}
