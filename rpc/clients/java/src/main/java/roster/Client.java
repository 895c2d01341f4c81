package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.security.GeneralSecurityException;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;

/** Calls the workers' port of a cluster. Threads may share it. */
public final class Client {
    /** The member that has a shard. Its name and its address may be null. */
    public record Owner(long ownerEpoch, String member, String name, String address) {}

    record Answer(int status, Map<String, Object> told) {}

    static final int PATIENCE_MS = 10000; // A call tries the nodes for so long.
    static final int ANSWER_MS = 3000; // for an answer that the node does not hold on purpose
    static final int HOLD_MS = 25000; // A node holds no answer for longer.

    volatile List<String> nodes;
    private final AtomicInteger failures = new AtomicInteger();

    /** The nodes are "host:port" or "https://host:port". */
    public Client(List<String> nodes) {
        if (nodes.isEmpty()) throw new IllegalArgumentException("a client needs at least one node");
        this.nodes = nodes.stream().map(Credentials::urlOf).toList();
    }

    /** Makes the shards that do not exist yet, and the topic if need be. */
    public void createShards(String topic, Collection<String> names) throws RosterException {
        call("POST", "/v1/topics/" + quote(topic) + "/shards", Map.of("create", names));
    }

    /** Asks their owners to stop. Then the shards go, with their progress. */
    public void deleteShards(String topic, Collection<String> names) throws RosterException {
        call("POST", "/v1/topics/" + quote(topic) + "/shards", Map.of("delete", names));
    }

    /** Looks up the owner of "topic/name". */
    public Optional<Owner> owner(String group, String shard) throws RosterException {
        String path = "/v1/groups/" + quote(group) + "/owners/" + quote(shard).replace("%2F", "/");
        return Optional.ofNullable(Json.object(call("GET", path, null).get("owners")).get(shard))
                .map(Client::ownerOf);
    }

    /** Shows all owners, now and after each change, while goesOn says so. It outlasts any outage. */
    public void watch(String group, Predicate<Map<String, Owner>> goesOn)
            throws RosterException, InterruptedException {
        String path = "/v1/groups/" + quote(group) + "/owners?wait_ms=" + HOLD_MS + "&version=";
        var owners = new HashMap<String, Owner>();
        for (Object version = null; !Thread.interrupted(); ) {
            var answer = attempt("GET", path + (version == null ? 0 : version), null, HOLD_MS + ANSWER_MS);
            if (answer.status != 200 && answer.status != 503) throw new RosterException(answer);
            if (answer.status == 503 || answer.told.get("version").equals(version)) continue;
            version = answer.told.get("version");
            if (!answer.told.containsKey("since")) owners.clear();
            Json.object(answer.told.get("owners")).forEach(
                    (shard, told) -> owners.compute(shard, (id, old) -> told == null ? null : ownerOf(told)));
            if (!goesOn.test(Map.copyOf(owners))) return;
        }
        throw new InterruptedException();
    }

    /** Makes any call, at whichever node answers it. The body may be null. An interrupt ends it early. */
    public Map<String, Object> call(String method, String path, Map<String, ?> body) throws RosterException {
        for (long deadline = Clock.now() + PATIENCE_MS; ; ) {
            var answer = attempt(method, path, body, ANSWER_MS);
            if (answer.status < 300) return answer.told;
            boolean isOver = Clock.now() > deadline || Thread.currentThread().isInterrupted();
            if (answer.status != 503 || isOver) throw new RosterException(answer);
        }
    }

    /** Asks the first node. Any failure counts as 503, and puts another node first. */
    Answer attempt(String method, String path, Object body, int timeoutMs) {
        String node = nodes.get(0), failure;
        var next = new LinkedHashSet<String>();
        try {
            var link = (HttpURLConnection) URI.create(node + path).toURL().openConnection(Proxy.NO_PROXY);
            var answer = exchange(link, method, body, timeoutMs);
            if (answer.status != 307 && answer.status < 500) {
                failures.set(0);
                return answer;
            }
            failure = node + ": status " + answer.status;
            // Credentials go only where a node sends them, and never from https to http.
            var to = URI.create(Objects.toString(link.getHeaderField("Location"), ""));
            boolean isSafe = "https".equals(to.getScheme()) || node.startsWith(to.getScheme() + ":");
            if (isSafe && answer.told.containsKey("code")) {
                next.add(to.getScheme() + "://" + to.getAuthority());
            }
        } catch (IOException | GeneralSecurityException | RuntimeException error) {
            failure = node + ": " + error;
        }
        nodes.stream().filter(other -> !other.equals(node)).forEach(next::add);
        next.add(node);
        nodes = List.copyOf(next);
        int earlier = failures.getAndIncrement();
        if (earlier % 100 == 9) warn("no leader answers: " + failure, null);
        LockSupport.parkNanos(Math.min(20L * earlier, 250) * 1_000_000);
        return new Answer(503, Map.of("message", failure));
    }

    private static Answer exchange(HttpURLConnection link, String method, Object body, int timeoutMs)
            throws IOException, GeneralSecurityException {
        link.setRequestMethod(method);
        link.setRequestProperty("Content-Type", "application/json");
        link.setRequestProperty("User-Agent", "roster-java");
        link.setInstanceFollowRedirects(false);
        link.setConnectTimeout(Math.min(timeoutMs, ANSWER_MS));
        link.setReadTimeout(timeoutMs);
        link.setDoOutput(body != null);
        Credentials.apply(link);
        if (body != null) link.getOutputStream().write(Json.write(body).getBytes(UTF_8));
        int status = link.getResponseCode();
        try (var reply = status < 400 ? link.getInputStream() : link.getErrorStream()) {
            String text = reply == null ? "" : new String(reply.readAllBytes(), UTF_8);
            return new Answer(status, Json.parse(text));
        }
    }

    private static Owner ownerOf(Object told) {
        var it = Json.object(told);
        return new Owner((Long) it.get("owner_epoch"), (String) it.get("member"),
                (String) it.get("name"), (String) it.get("address"));
    }

    static String quote(String part) {
        return URLEncoder.encode(part, UTF_8).replace("+", "%20");
    }

    static void warn(String message, Throwable cause) {
        System.getLogger("roster").log(System.Logger.Level.WARNING, message, cause);
    }
}
