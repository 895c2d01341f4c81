package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.DataInputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/**
 * A second JVM, which kills a worker that runs past its lease. When the worker has died or left, it
 * deletes the member, which frees the shards.
 *
 * <p>Its argument is a node's URL. Its standard input carries the updates of {@link Watchdog}.
 */
final class WatchdogProcess {
  static final String READY = "ready";
  static final String LEAVE_PATH_VARIABLE = "ROSTER_LEAVE_PATH";

  /** In place of a deadline, this announces an orderly leave. */
  static final long HAS_LEFT = Clock.NEVER - 1;

  /** A timed wait does not count a suspend of the machine, so the clock is polled. */
  private static final long POLL_INTERVAL_MS = 50;

  private final ProcessHandle worker = ProcessHandle.current().parent().orElseThrow();

  /** It has no buffer, so that available() tells whether an update is pending. */
  private final DataInputStream pipe = new DataInputStream(new FileInputStream(FileDescriptor.in));

  private final Nodes nodes;
  private volatile long killAtMs = Clock.NEVER;
  private volatile String runningShards;

  private WatchdogProcess(String node) {
    nodes = new Nodes(List.of(node), new Authenticator(Map.of(), null));
  }

  public static void main(String[] args) throws IOException, InterruptedException {
    new WatchdogProcess(args[0]).run();
  }

  private void run() throws IOException, InterruptedException {
    var reader = Threads.spawn("pipe", this::readUpdates);
    // A JVM's first request is slow, and the one that frees the shards should not be.
    Threads.spawn("warm-up", () -> nodes.attempt("GET", "/leaderz", null, Nodes.TIMEOUT_MS));
    // The worker deletes any temporary jars when it reads READY.
    WatchdogClassPath.loadLibraries();
    System.out.println(READY);

    boolean hasKilled = enforceDeadlines(reader);
    // Only the end of the pipe proves that the work has stopped.
    reader.join();
    if (killAtMs == HAS_LEFT) {
      deleteMember("");
    } else if (hasKilled) {
      deleteMember("&cause=watchdog");
    } else {
      deleteMember("&cause=crash");
    }
  }

  /** Returns true after a kill, or false at the end of the pipe. */
  private boolean enforceDeadlines(Thread reader) throws IOException, InterruptedException {
    while (reader.isAlive()) {
      // Read the clock, then the pipe, then the deadline. In any other order, a pause of this
      // process could make it kill a worker that has renewed its lease in time.
      long nowMs = Clock.nowMs();
      boolean isUpToDate = pipe.available() == 0;
      if (isUpToDate && nowMs >= killAtMs) {
        killWorker();
        return true;
      }
      reader.join(Math.max(1, Math.min(killAtMs - nowMs, POLL_INTERVAL_MS)));
    }
    return false;
  }

  private void killWorker() {
    worker.destroyForcibly();
    // A container's first process cannot be killed. It halts when this output ends.
    System.out.close();
    System.err.println(
        "roster: killed the worker, whose lease expired during work on " + runningShards);
  }

  private void readUpdates() {
    try {
      while (true) {
        // The deadline comes first, so the pipe is not empty until it has been stored.
        killAtMs = pipe.readLong();
        nodes.urls = List.of(pipe.readUTF().split(","));
        runningShards = pipe.readUTF();
        var token = new byte[pipe.readInt()];
        pipe.readFully(token);
        if (token.length > 0) {
          nodes.authenticator.token = new String(token, UTF_8);
        }
      }
    } catch (IOException ignored) {
      // The worker has left or died.
    }
  }

  private void deleteMember(String query) {
    // The first use of "+" on strings is slow, and would delay the takeover.
    var path = System.getenv(LEAVE_PATH_VARIABLE).concat(query);
    var response = nodes.request("DELETE", path, null, 0);
    if (response.status() != Response.NO_CONTENT) {
      System.err.println("roster: could not leave: " + response);
      Runtime.getRuntime().halt(1);
    }
  }
}
