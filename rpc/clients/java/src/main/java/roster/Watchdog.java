package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.File;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URISyntaxException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.hc.core5.http.HttpHost;

/** This second process kills a worker that runs past its lease, and deletes the member. */
final class Watchdog {
  // Only a shell can ignore signals and leave the process group.
  private static final String DETACH =
      """
      trap '' HUP INT TERM TSTP
      unset JAVA_TOOL_OPTIONS JDK_JAVA_OPTIONS _JAVA_OPTIONS
      exec $(command -v setsid) "$0" -Xint -Xmx16m -Xrs -XX:+UseSerialGC -XX:-UsePerfData "$@"
      """;

  /** In place of a deadline, this announces an orderly leave. */
  private static final long HAS_LEFT = Long.MAX_VALUE - 1;

  private static volatile long killAt = Long.MAX_VALUE;
  private static volatile String runningShards;
  private static RandomAccessFile uptime;

  private final Process process;
  private final Nodes nodes;
  private String sentToken = "";
  private volatile boolean isClosed;

  /** The worker's end of the pipe. */
  Watchdog(String leavePath, Nodes nodes) throws Exception {
    this.nodes = nodes;
    var builder =
        new ProcessBuilder(
            "/bin/sh",
            "-c",
            DETACH,
            System.getProperty("java.home") + "/bin/java",
            "-cp",
            classPath(),
            Watchdog.class.getName(),
            nodes.urls.get(0));
    builder.environment().putAll(nodes.authenticator.environment);
    builder.environment().put("ROSTER_LEAVE_PATH", leavePath); // Arguments are public.
    process = builder.redirectError(ProcessBuilder.Redirect.INHERIT).start();
    if (process.inputReader().lines().noneMatch("ready"::equals)) {
      throw new IOException("the watchdog did not start");
    }
    spawn(
        () -> {
          try {
            process.inputReader().lines().count();
            if (isClosed) return;
            spawn(() -> System.err.println("roster: the watchdog exited; stopping the worker"));
            park(20); // A log may block.
          } finally {
            if (!isClosed) Runtime.getRuntime().halt(1);
          }
        });
  }

  private static String classPath() throws IOException, URISyntaxException {
    var paths = new LinkedHashSet<String>();
    for (var type : List.of(Watchdog.class, Gson.class, HttpHost.class)) {
      var jar = type.getProtectionDomain().getCodeSource().getLocation().toURI();
      if (jar.isOpaque()) throw new IOException("the watchdog needs a plain jar, not " + jar);
      paths.add(new File(jar).getPath());
    }
    return String.join(File.pathSeparator, paths);
  }

  void update(long killAt, String shards) {
    var token = nodes.authenticator.token;
    try {
      var pipe = new DataOutputStream(process.getOutputStream());
      pipe.writeLong(killAt);
      pipe.writeUTF(String.join(",", nodes.urls));
      pipe.writeUTF(shards);
      var changedToken = (token.equals(sentToken) ? "" : token).getBytes(UTF_8);
      pipe.writeInt(changedToken.length);
      pipe.write(changedToken);
      pipe.flush();
      sentToken = token;
    } catch (IOException ignored) {
      // The watchdog is gone, so the worker ends.
    }
  }

  private static void readUpdates(DataInputStream pipe, Nodes nodes) {
    try {
      while (true) {
        killAt = pipe.readLong(); // Meanwhile the other fields keep the pipe non-empty.
        nodes.urls = List.of(pipe.readUTF().split(","));
        runningShards = pipe.readUTF();
        var token = new byte[pipe.readInt()];
        pipe.readFully(token);
        if (token.length > 0) nodes.authenticator.token = new String(token, UTF_8);
      }
    } catch (IOException ignored) {
      // The worker has left or died.
    }
  }

  void close(long waitMs) throws Exception {
    isClosed = true;
    update(HAS_LEFT, "");
    process.getOutputStream().close();
    process.waitFor(waitMs, TimeUnit.MILLISECONDS);
  }

  public static void main(String[] args) throws Exception {
    var worker = ProcessHandle.current().parent().orElseThrow();
    var messages = new DataInputStream(new FileInputStream(FileDescriptor.in));
    var nodes = new Nodes(List.of(args[0]));
    var reader = spawn(() -> readUpdates(messages, nodes));
    var cause = "crash";
    // A JVM's first request is slow.
    spawn(() -> nodes.attempt("GET", "/leaderz", null, Nodes.TIMEOUT_MS));
    System.out.println("ready");
    while (reader.isAlive()) {
      long now = now(); // Clock first: the pipe may hold a later time.
      if (messages.available() == 0 && now >= killAt) {
        worker.destroyForcibly();
        System.out.close(); // A container's first process cannot be killed. It ends now.
        cause = "watchdog";
        System.err.println(
            "roster: killed the worker, whose lease expired during work on " + runningShards);
        reader.join();
      }
      reader.join(Math.max(1, Math.min(killAt - now, 50))); // Poll, in case of a suspend.
    }
    var query = killAt == HAS_LEFT ? "" : "&cause=".concat(cause); // "+" is slow at first.
    var path = System.getenv("ROSTER_LEAVE_PATH").concat(query);
    var response = nodes.request("DELETE", path, null, 0);
    if (response.status() != 204) System.err.println("roster: could not leave: " + response);
  }

  /** This system-wide clock runs during suspend. */
  static synchronized long now() {
    try {
      if (uptime == null) uptime = new RandomAccessFile("/proc/uptime", "r");
      var line = new byte[32];
      uptime.seek(0);
      uptime.read(line);
      return (long) (Double.parseDouble(new String(line).split(" ")[0]) * 1000);
    } catch (IOException notLinux) {
      return System.nanoTime() / 1_000_000;
    }
  }

  static void park(long ms) {
    LockSupport.parkNanos(ms * 1_000_000);
  }

  static Thread spawn(Runnable task) {
    var thread = new Thread(task, "roster");
    thread.setDaemon(true);
    thread.start();
    return thread;
  }
}
