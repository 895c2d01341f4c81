package roster;

import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.locks.LockSupport;

/**
 * The keeper, a second process. It kills a worker that works beyond its promise, and it tells the
 * cluster when the worker is gone. An instance is the worker's end of the pipe.
 *
 * <p>It reads lines from the pipe: the time at which to kill (0: never), then the nodes.
 */
final class Keeper {
    // Timeouts stand still while the machine sleeps, so the keeper looks at the clock.
    private static final int LOOK_MS = 50;
    // Java can neither ignore a signal nor leave its process group, but a shell can.
    private static final String DETACH = "trap '' HUP INT TERM TSTP; exec $(command -v setsid) \"$@\"";
    // A log that nobody reads delays the end of a worker no longer than this.
    private static final int LOG_MS = 20;
    private static final FileInputStream ORDERS = new FileInputStream(FileDescriptor.in);
    private static volatile long killTime;

    private final Client client;
    private final Process process;
    private final PrintWriter pipe;
    private String lastOrder;
    private volatile boolean isDismissed;

    Keeper(Client client, String farewell) throws IOException {
        this.client = client;
        var command = new ProcessBuilder("/bin/sh", "-c", DETACH, "sh",
                System.getProperty("java.home") + "/bin/java", "-Xint", "-Xmx16m", "-Xrs",
                "-XX:+UseSerialGC", "-XX:-UsePerfData", "-cp", ownJar(), Keeper.class.getName(),
                farewell, client.nodes().get(0));
        command.environment().keySet()
                .removeAll(List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"));
        process = command.redirectError(ProcessBuilder.Redirect.INHERIT).start();
        if (process.inputReader().lines().noneMatch("ready"::equals)) {
            throw new IOException("the keeper did not start: " + command.command());
        }
        pipe = new PrintWriter(process.getOutputStream(), true);
        Member.spawn("roster-keeper", this::watch);
        killAt(0);
    }

    void killAt(long end) {
        String order = end + " " + String.join(" ", client.nodes());
        if (!order.equals(lastOrder)) pipe.println(order);
        lastOrder = order;
    }

    void dismiss() {
        isDismissed = true;
        process.destroyForcibly();
    }

    /** Has a thread of its own, since onExit() needs the common pool, which the work may fill. */
    private void watch() {
        try {
            process.waitFor();
            if (isDismissed) return;
            Member.spawn("roster-halt", () -> {
                LockSupport.parkNanos(LOG_MS * 1_000_000L);
                Runtime.getRuntime().halt(1);
            });
            System.err.println("roster: the keeper is gone, so the worker ends");
        } catch (InterruptedException ignored) {
            watch();
        } finally {
            if (!isDismissed) Runtime.getRuntime().halt(1);
        }
    }

    private static String ownJar() throws IOException {
        var source = Keeper.class.getProtectionDomain().getCodeSource().getLocation();
        try {
            if (source.getProtocol().equals("file")) return Path.of(source.toURI()).toString();
        } catch (URISyntaxException error) {
            return source.getPath();
        }
        throw new IOException("the keeper cannot start from a jar within a jar; unpack " + source);
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        var worker = ProcessHandle.current().parent().orElseThrow();
        Member.spawn("clock", () -> killWhenDue(worker));
        Member.spawn("warm-up", () -> warmUp(args[1]));
        System.out.println("ready");
        List<String> nodes = List.of();
        // The time is set while the rest of its line is still in the pipe. isDue() relies on that.
        for (String time = readUpTo(' '); !time.isEmpty(); time = readUpTo(' ')) {
            killTime = Long.parseLong(time);
            nodes = List.of(readUpTo('\n').split(" "));
        }
        killTime = 0;
        try {
            if (!nodes.isEmpty()) new Client(nodes).call("DELETE", args[0], null);
        } catch (IOException error) {
            say("the shards of the dead worker wait for the session's end: " + error.getMessage());
        }
    }

    private static String readUpTo(char last) throws IOException {
        var text = new StringBuilder();
        for (int c = ORDERS.read(); c >= 0 && c != last; c = ORDERS.read()) text.append((char) c);
        return text.toString();
    }

    /** The clock comes before the pipe, where a later time may wait, and the time comes last. */
    private static boolean isDue() {
        long now = Clock.now();
        try {
            if (ORDERS.available() > 0) return false;
        } catch (IOException ignored) {
            // No later time comes through a broken pipe.
        }
        long end = killTime;
        return end != 0 && now >= end;
    }

    private static void killWhenDue(ProcessHandle worker) {
        while (!isDue()) {
            long ms = killTime == 0 ? LOOK_MS : Math.min(killTime - Clock.now(), LOOK_MS);
            LockSupport.parkNanos(Math.max(ms, 1) * 1_000_000);
        }
        // Nobody in a container can kill its first process. It ends when we do.
        if (worker.pid() == 1) Runtime.getRuntime().halt(1);
        worker.destroyForcibly();
        say("the worker was killed, because it still worked when its promise ended");
    }

    /** A JVM's first request loads hundreds of classes. The takeover should not wait for that. */
    private static void warmUp(String node) {
        try {
            new Client(List.of(node)).attempt("GET", "/leaderz", null, Client.ANSWER_MS);
        } catch (IOException ignored) {
            // The answer does not matter.
        }
    }

    private static void say(String message) {
        System.err.println("roster: " + message);
    }
}
