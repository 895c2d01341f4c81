package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/** The worker's side of a {@link WatchdogProcess}: it starts that, and sends it the deadlines. */
final class Watchdog {
  // Only a shell can ignore signals and leave the process group.
  private static final String DETACH =
      """
      trap '' HUP INT TERM TSTP USR1
      unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
      exec $(command -v setsid) "$0" -Xint -Xmx16m -Xrs -XX:+UseSerialGC -XX:-UsePerfData "$@"
      """;

  private static final int LAST_LOG_WAIT_MS = 20;

  private final Process process;
  private final Nodes nodes;
  private String sentAuthorization = "";
  private volatile boolean isClosed;

  /** Returns when the process is ready. It will send a DELETE to leavePath at its end. */
  Watchdog(String leavePath, Nodes nodes) throws IOException {
    this.nodes = nodes;
    try (var classPath = new WatchdogClassPath()) {
      process = launch(classPath.resolve(), leavePath);
      // The JVM may print warnings first.
      if (process.inputReader().lines().noneMatch(WatchdogProcess.READY::equals)) {
        throw new IOException("the watchdog did not start");
      }
    }
    Threads.spawn("watchdog", this::haltIfWatchdogEnds);
  }

  /**
   * Sets the time of the kill, which may be Clock.NEVER, and the shards that its log line names.
   */
  void update(long killAtMs, String shards) {
    var authorization = Objects.requireNonNullElse(nodes.authenticator.header.value, "");
    // A token can be large, so it is sent only when it has changed.
    var changed = authorization.equals(sentAuthorization) ? "" : authorization;
    var changedBytes = changed.getBytes(UTF_8);
    try {
      var pipe = new DataOutputStream(process.getOutputStream());
      pipe.writeLong(killAtMs);
      pipe.writeUTF(nodes.snapshot());
      pipe.writeUTF(shards);
      pipe.writeInt(changedBytes.length);
      pipe.write(changedBytes);
      pipe.flush();
      sentAuthorization = authorization;
    } catch (IOException ignored) {
      // The watchdog is gone, which haltIfWatchdogEnds() handles.
    }
  }

  /**
   * Lets the watchdog delete the member, and returns whether it has. All work must have stopped.
   */
  boolean close(long waitMs) throws InterruptedException {
    isClosed = true;
    update(WatchdogProcess.HAS_LEFT, "");
    try {
      process.getOutputStream().close();
    } catch (IOException ignored) {
      // The watchdog is gone, so the end of the session frees the shards.
    }
    return process.waitFor(waitMs, TimeUnit.MILLISECONDS) && process.exitValue() == 0;
  }

  private Process launch(String classPath, String leavePath) throws IOException {
    var java = System.getProperty("java.home") + "/bin/java";
    var mainClass = WatchdogProcess.class.getName();
    var builder = new ProcessBuilder("/bin/sh", "-c", DETACH, java, "-cp", classPath, mainClass);
    builder.command().addAll(nodes.configuredUrls);
    // Secrets go into the environment, since all users can read a command line.
    builder.environment().putAll(nodes.authenticator.environment);
    builder.environment().put(WatchdogProcess.LEAVE_PATH_VARIABLE, leavePath);
    return builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  /** Without a watchdog, nothing would enforce the lease. */
  private void haltIfWatchdogEnds() {
    try {
      process.inputReader().lines().forEach(ignored -> {});
      if (!isClosed) {
        // Writing may block, and must not delay the halt.
        Threads.spawn(
            "log", () -> System.err.println("roster: the watchdog exited; stopping the worker"));
        Threads.pause(LAST_LOG_WAIT_MS);
      }
    } finally {
      if (!isClosed) {
        Runtime.getRuntime().halt(1);
      }
    }
  }
}
