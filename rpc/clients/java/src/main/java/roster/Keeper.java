package roster;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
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
        process.onExit().thenRun(() -> {
            if (isDismissed) return;
            say("the keeper is gone, so the worker ends");
            Runtime.getRuntime().halt(1);
        });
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
        var orders = new BufferedReader(new InputStreamReader(System.in));
        List<String> nodes = List.of();
        for (String order = orders.readLine(); order != null; order = orders.readLine()) {
            var words = List.of(order.split(" "));
            killTime = Long.parseLong(words.get(0));
            nodes = words.subList(1, words.size());
        }
        killTime = 0;
        try {
            if (!nodes.isEmpty()) new Client(nodes).call("DELETE", args[0], null);
        } catch (IOException error) {
            say("the shards of the dead worker wait for the session's end: " + error.getMessage());
        }
    }

    private static void killWhenDue(ProcessHandle worker) {
        for (long end = 0; end == 0 || Clock.now() < end; end = killTime) {
            long ms = end == 0 ? LOOK_MS : Math.min(end - Clock.now(), LOOK_MS);
            LockSupport.parkNanos(ms * 1_000_000);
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
