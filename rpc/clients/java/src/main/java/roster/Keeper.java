package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.net.URLDecoder;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The keeper, a second process. It kills a worker that works beyond its promise, and it deletes the
 * member when the worker is gone or has left. An instance is the worker's end of the pipe.
 *
 * <p>Each order in the pipe has the time at which to kill, and the nodes.
 */
final class Keeper {
    static final long NEVER = Long.MAX_VALUE;
    // Timeouts stand still while the machine sleeps, so the keeper looks at the clock.
    private static final int LOOK_MS = 50;
    // Java can neither ignore a signal nor leave its process group, but a shell can.
    private static final String DETACH = "trap '' HUP INT TERM TSTP; exec $(command -v setsid) \"$@\"";
    private static volatile long end = NEVER;

    private final Process process;
    private volatile boolean isDismissed;

    Keeper(String farewell, String node) throws IOException {
        var jar = Keeper.class.getProtectionDomain().getCodeSource().getLocation();
        if (!jar.getProtocol().equals("file")) throw new IOException("the keeper needs a plain jar: " + jar);
        var command = new ProcessBuilder("/bin/sh", "-c", DETACH, "sh",
                System.getProperty("java.home") + "/bin/java", "-Xint", "-Xmx16m", "-Xrs",
                "-XX:+UseSerialGC", "-XX:-UsePerfData",
                "-cp", URLDecoder.decode(jar.getPath().replace("+", "%2B"), UTF_8),
                Keeper.class.getName(), farewell, node);
        command.environment().keySet()
                .removeAll(List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"));
        process = command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        if (process.inputReader().lines().noneMatch("ready"::equals)) {
            throw new IOException("the keeper did not start: " + command.command());
        }
        Member.spawn("roster-keeper", this::watch); // onExit() needs a pool, which the work may fill.
    }

    private void watch() {
        try {
            process.inputReader().lines().count(); // It returns when the keeper has ended.
            if (isDismissed) return;
            Member.spawn("roster-log", () -> say("the keeper is gone, so the worker ends"));
            LockSupport.parkNanos(20_000_000); // A log that nobody reads must not hold us longer.
        } finally {
            if (!isDismissed) Runtime.getRuntime().halt(1);
        }
    }

    void tell(long end, List<String> nodes) {
        try {
            var pipe = new DataOutputStream(process.getOutputStream());
            pipe.writeLong(end);
            pipe.writeUTF(String.join(" ", nodes));
            pipe.flush();
        } catch (IOException gone) {
            // The worker ends with its keeper.
        }
    }

    void dismiss(long waitMs) throws IOException, InterruptedException {
        isDismissed = true;
        process.getOutputStream().close();
        process.waitFor(waitMs, TimeUnit.MILLISECONDS);
    }

    public static void main(String[] args) throws IOException {
        var worker = ProcessHandle.current().parent().orElseThrow();
        var orders = new DataInputStream(new FileInputStream(FileDescriptor.in));
        Member.spawn("clock", () -> killWhenDue(worker, orders));
        // A JVM's first request loads hundreds of classes. The takeover should not wait for that.
        Member.spawn("warm-up", () -> new Client(List.of(args[1])).attempt("GET", "/leaderz", null, 3000));
        System.out.println("ready");
        String nodes = null;
        try {
            while (true) {
                end = orders.readLong(); // isDue() relies on the nodes still being in the pipe.
                nodes = orders.readUTF();
            }
        } catch (EOFException ended) {
            end = NEVER;
        }
        try {
            if (nodes != null) new Client(List.of(nodes.split(" "))).call("DELETE", args[0], null);
        } catch (RosterException error) {
            say("could not leave, so the shards wait for the session's end: " + error.getMessage());
        }
    }

    private static void killWhenDue(ProcessHandle worker, DataInputStream orders) {
        while (!isDue(orders)) {
            LockSupport.parkNanos(Math.max(1, Math.min(end - Clock.now(), LOOK_MS)) * 1_000_000);
        }
        // Nobody in a container can kill its first process. It ends when we do.
        if (worker.pid() == 1) Runtime.getRuntime().halt(1);
        worker.destroyForcibly();
        say("the worker was killed, since it worked beyond its promise");
    }

    /** The clock comes before the pipe, where a later time may wait, and the time comes last. */
    private static boolean isDue(DataInputStream orders) {
        long now = Clock.now();
        try {
            return orders.available() == 0 && now >= end;
        } catch (IOException broken) {
            return now >= end;
        }
    }

    private static void say(String message) {
        System.err.println("roster: " + message);
    }
}
