package roster;

import java.net.*;
import java.util.*;

/** Calls the workers' port. Threads may share it. */
public class Nodes {
    record Answer(int status, Map<String, Object> told) {
        @Override
        public String toString() { return status + ": " + told.get("message"); }
    }

    static final int ANSWER_MS = 3000, HOLD_MS = 25_000;

    volatile List<String> urls;
    private volatile int failures;

    /** Each is "[https://]host[:9095]". */
    public Nodes(List<String> nodes) {
        if (nodes.isEmpty()) throw new IllegalArgumentException("a client needs a node");
        var scheme = Credentials.areGiven() ? "https://" : "http://";
        urls = nodes.stream()
                .map(node -> (node.contains("://") ? "" : scheme) + node.replaceAll("/+$", ""))
                .map(url -> url.matches(".*:\\d+") ? url : url + ":9095").toList();
    }

    /** Tries the nodes for ten seconds. */
    Answer ask(String method, String path, Object body) {
        for (long deadline = Keeper.now() + 10_000; ; ) {
            var answer = attempt(method, path, body, ANSWER_MS);
            if (answer.status != 503 || Keeper.now() > deadline
                    || Thread.currentThread().isInterrupted()) return answer;
        }
    }

    /** Asks the first node. If that fails, the status is 503, and another node comes first. */
    Answer attempt(String method, String path, Object body, int timeoutMs) {
        var node = urls.get(0);
        var next = new LinkedHashSet<String>();
        Object failure;
        try {
            var link = (HttpURLConnection) new URL(node + path).openConnection(Proxy.NO_PROXY);
            link.setRequestMethod(method);
            link.setRequestProperty("Content-Type", "application/json");
            link.setRequestProperty("User-Agent", "roster-java");
            link.setInstanceFollowRedirects(false);
            link.setConnectTimeout(Math.min(timeoutMs, ANSWER_MS));
            link.setReadTimeout(timeoutMs);
            link.setDoOutput(body != null);
            Credentials.apply(link);
            if (body != null) link.getOutputStream().write(Json.write(body).getBytes("UTF-8"));
            int status = link.getResponseCode();
            var reply = status < 400 ? link.getInputStream() : link.getErrorStream();
            var told = Json.parse(reply == null ? "" : new String(reply.readAllBytes(), "UTF-8"));
            if (status != 307 && status < 500) {
                failures = 0;
                return new Answer(status, told);
            }
            failure = new Answer(status, told);
            // Credentials go only where a node sends them, and never from https to http.
            if (status == 307 && told.containsKey("code")) {
                var to = link.getHeaderField("Location").split("/v1/")[0];
                if (to.startsWith("https:") || node.startsWith("http:")) next.add(to);
            }
        } catch (java.nio.file.AccessDeniedException error) {
            return new Answer(401,
                    Map.of("message", "unreadable credentials: " + error.getMessage()));
        } catch (Exception error) {
            failure = error;
        }
        next.addAll(urls);
        next.remove(node);
        next.add(node);
        urls = List.copyOf(next);
        Keeper.rest(Math.min(20L * failures++, 250));
        var message = "no leader at %s: %s".formatted(node, failure);
        if (failures % 100 == 10) warn(message, null);
        return new Answer(503, Map.of("message", message));
    }

    static String quote(String part) {
        return URLEncoder.encode(part, java.nio.charset.StandardCharsets.UTF_8).replace("+", "%20");
    }

    static void warn(String message, Throwable cause) {
        System.getLogger("roster").log(System.Logger.Level.WARNING, message, cause);
    }
}
