package roster;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/** Calls the workers' port of a cluster. Threads may share it. */
public final class Client {
    /** The member that has a shard. Its name and its address may be null. */
    public record Owner(long ownerEpoch, String member, String name, String address) {}

    static final int ANSWER_MS = 3000; // for an answer that the node does not hold on purpose
    static final int HOLD_MS = 25000; // A node holds no answer for longer.

    private final List<String> nodes; // The first one is asked next.
    private final long patienceMs;

    /** The nodes are "host:port" or "https://host:port". A call tries them for ten seconds. */
    public Client(List<String> nodes) {
        this(nodes, 10000);
    }

    public Client(List<String> nodes, long patienceMs) {
        if (nodes.isEmpty()) throw new IllegalArgumentException("a client needs at least one node");
        this.nodes = new ArrayList<>(nodes.stream().map(Credentials::urlOf).toList());
        this.patienceMs = patienceMs;
    }

    /** Makes the shards that do not exist yet, and the topic if need be. */
    public void createShards(String topic, Collection<String> names)
            throws IOException, InterruptedException {
        call("POST", pathOf("topics", topic, "shards"), Map.of("create", names));
    }

    /** Asks their owners to stop. Then the shards go, with their progress. */
    public void deleteShards(String topic, Collection<String> names)
            throws IOException, InterruptedException {
        call("POST", pathOf("topics", topic, "shards"), Map.of("delete", names));
    }

    /** Looks up the owner of "topic/name". */
    public Optional<Owner> owner(String group, String shard)
            throws IOException, InterruptedException {
        String[] id = shard.split("/");
        if (id.length != 2) throw new IllegalArgumentException(shard + " is not topic/name");
        var told = call("GET", pathOf("groups", group, "owners", id[0], id[1]), null);
        return Optional.ofNullable(merge(Map.of(), told).get(shard));
    }

    /** Returns the owner of each shard that has one. */
    public Map<String, Owner> owners(String group) throws IOException, InterruptedException {
        return merge(Map.of(), call("GET", pathOf("groups", group, "owners"), null));
    }

    /** Shows all owners, now and after each change, while goesOn says so. It outlasts any outage. */
    public void watch(String group, Predicate<Map<String, Owner>> goesOn)
            throws RefusedException, InterruptedException {
        Map<String, Owner> owners = Map.of();
        Object version = null;
        while (!Thread.interrupted()) {
            String query = version == null ? "" : "?version=" + version + "&wait_ms=" + HOLD_MS;
            Map<String, Object> told;
            try {
                told = repeat("GET", pathOf("groups", group, "owners") + query, null, HOLD_MS);
            } catch (RefusedException refused) {
                throw refused;
            } catch (IOException outage) {
                continue;
            }
            if (told.get("version").equals(version)) continue;
            version = told.get("version");
            owners = merge(owners, told);
            if (!goesOn.test(owners)) return;
        }
        throw new InterruptedException();
    }

    /** Makes any call, at whichever node answers it. The body may be null. */
    public Map<String, Object> call(String method, String path, Map<String, ?> body)
            throws IOException, InterruptedException {
        return repeat(method, path, body, 0);
    }

    private Map<String, Object> repeat(String method, String path, Object body, int heldMs)
            throws IOException, InterruptedException {
        long deadline = Clock.now() + patienceMs;
        for (int attempts = 1; ; attempts++) {
            try {
                return attempt(method, path, body, heldMs + ANSWER_MS);
            } catch (IOException error) {
                if (error instanceof RefusedException || Clock.now() > deadline) throw error;
                restAfter(attempts);
            }
        }
    }

    /** Asks one node. If that gives no proper answer, the next attempt goes to another one. */
    Map<String, Object> attempt(String method, String path, Object body, int timeoutMs)
            throws IOException {
        String node = nodes().get(0);
        var url = URI.create(node + path).toURL();
        var link = (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
        link.setRequestMethod(method);
        link.setRequestProperty("Content-Type", "application/json");
        link.setRequestProperty("User-Agent", "roster-java");
        link.setInstanceFollowRedirects(false);
        link.setConnectTimeout(Math.min(timeoutMs, ANSWER_MS));
        link.setReadTimeout(timeoutMs);
        link.setDoOutput(body != null);
        int status;
        Map<String, Object> told;
        try {
            Credentials.apply(link);
            if (body != null) link.getOutputStream().write(Json.write(body).getBytes(UTF_8));
            status = link.getResponseCode();
            try (var reply = status < 400 ? link.getInputStream() : link.getErrorStream()) {
                told = Json.parse(reply == null ? "" : new String(reply.readAllBytes(), UTF_8));
            }
        } catch (IOException error) {
            passOver(node, null);
            throw new IOException(node + ": " + error.getMessage(), error);
        }
        if (status == 307 || status >= 500) {
            passOver(node, told.containsKey("code") ? link.getHeaderField("Location") : null);
            throw new IOException(node + ": status " + status);
        }
        if (status >= 300) throw new RefusedException(status, told.get("message"));
        return told;
    }

    synchronized List<String> nodes() {
        return List.copyOf(nodes);
    }

    /** Credentials go only where a node sends them, and never from https to http. */
    private synchronized void passOver(String node, String location) {
        nodes.remove(node);
        nodes.add(node);
        if (location == null) return;
        URI to = URI.create(location);
        if (!"https".equals(to.getScheme()) && !node.startsWith(to.getScheme() + ":")) return;
        String leader = to.getScheme() + "://" + to.getAuthority();
        nodes.remove(leader);
        nodes.add(0, leader);
    }

    private static Map<String, Owner> merge(Map<String, Owner> before, Map<String, Object> told) {
        var owners = new HashMap<String, Owner>(told.containsKey("since") ? before : Map.of());
        Json.object(told.get("owners")).forEach((shard, value) -> {
            if (value instanceof Map<?, ?> it) {
                owners.put(shard, new Owner((Long) it.get("owner_epoch"), (String) it.get("member"),
                        (String) it.get("name"), (String) it.get("address")));
            } else {
                owners.remove(shard);
            }
        });
        return Map.copyOf(owners);
    }

    static String pathOf(String... parts) {
        var path = new StringBuilder("/v1");
        for (String part : parts) path.append('/').append(URLEncoder.encode(part, UTF_8));
        return path.toString().replace("+", "%20");
    }

    /** The first repetition comes at once, since it usually goes to the leader. */
    static void restAfter(int failures) throws InterruptedException {
        Thread.sleep(Math.min(20L * (failures - 1), 250));
    }
}
