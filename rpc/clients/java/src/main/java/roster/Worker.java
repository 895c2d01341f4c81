package roster;

import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.LockSupport;

/** Keeps a process in a group. Set the options, then call run(), or start() and later close(). */
public final class Worker implements AutoCloseable {
    /**
     * Runs in a thread of its own for each shard that this process owns. It must return soon after
     * isMine() has become false. If it still runs when the cluster's promise ends, THE PROCESS IS
     * KILLED. If it returns or throws while the shard stays here, it is called again.
     */
    @FunctionalInterface
    public interface Work {
        void on(Shard shard) throws Exception;
    }

    final Client client;
    final String group;
    final Work work;
    final Map<String, Object> about = new HashMap<>();
    int backMs;
    private CompletableFuture<Void> ended = CompletableFuture.completedFuture(null);
    private Member member;
    private boolean isClosing;

    public Worker(Client client, String group, List<String> topics, Work work) {
        this.client = client;
        this.group = group;
        this.work = work;
        with("topics", List.copyOf(topics));
    }

    /** What those who look up an owner are told. */
    public Worker address(String address) { return with("address", address); }

    /** How long the shards of a silent machine wait for it. */
    public Worker sessionMs(int ms) { return with("session_ms", ms); }

    /** How much load this worker takes, compared with the others. */
    public Worker capacity(int capacity) { return with("capacity", capacity); }

    /** A name that outlasts restarts, and how long the shards wait for its next worker. */
    public Worker name(String name, int backMs) {
        this.backMs = backMs;
        return with("name", name);
    }

    /**
     * Works until close(), or until a signal such as SIGTERM. It fails like close(). System.exit()
     * does not wait for a handover, since the work may be its caller, or wait for its caller.
     */
    public void run() {
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            leave();
            while (!ended.isDone() && !isExitCalled()) LockSupport.parkNanos(100_000_000);
        }));
        start().ended.join();
    }

    /** Works in the background. */
    public synchronized Worker start() {
        member = new Member(this);
        ended = new CompletableFuture<>();
        new Thread(this::live, "roster").start();
        return this;
    }

    /** Hands all shards over and leaves. A CompletionException tells what had ended the worker. */
    @Override
    public void close() {
        leave();
        ended.join();
    }

    private synchronized void leave() {
        isClosing = true;
        if (member != null) member.leave();
        notifyAll();
    }

    private static boolean isExitCalled() {
        return Thread.getAllStackTraces().values().stream().flatMap(Arrays::stream).anyMatch(call ->
                call.getClassName().equals("java.lang.Runtime") && call.getMethodName().equals("exit"));
    }

    private void live() {
        try {
            do {
                member.live();
            } while (rejoins());
            ended.complete(null);
        } catch (IOException | InterruptedException | RuntimeException | Error error) {
            ended.completeExceptionally(error);
            Client.warn("the worker has ended: " + error, null);
        }
    }

    private synchronized boolean rejoins() throws InterruptedException {
        if (!isClosing) wait(Member.REST_MS);
        member = new Member(this);
        return !isClosing;
    }

    private Worker with(String field, Object value) {
        about.put(field, value);
        return this;
    }
}
