package roster;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/** The nodes, with shard management and owner lookup. A worker needs none of these. */
public final class Client extends Nodes {
  /** The member that has a shard. Its name and its address may be null. */
  public record Owner(long ownerEpoch, String member, String name, String address) {}

  /** The names of the shards that syncShards() has created and deleted. */
  public record Changes(List<String> created, List<String> deleted) {}

  /** Bounds how long a watch stays at an unresponsive node. */
  private static final int WATCH_WAIT_MS = 5000;

  /** This many names of the maximum length fit into a request. */
  private static final int NAMES_PER_REQUEST = 4000;

  public Client(List<String> nodes) {
    super(nodes);
  }

  public Client(List<String> nodes, Credentials credentials) {
    super(nodes, credentials);
  }

  /** Creates the shards, and the topic, unless they exist. */
  public void createShards(String topic, Collection<String> names) throws RosterException {
    changeShards(topic, "create", List.copyOf(names));
  }

  /** Deletes the shards and their offsets, once their owners have released them. */
  public void deleteShards(String topic, Collection<String> names) throws RosterException {
    changeShards(topic, "delete", List.copyOf(names));
  }

  /** Deletes the shards, and returns whether all were released within the given time. */
  public boolean deleteShards(String topic, Collection<String> names, Duration wait)
      throws RosterException {
    deleteShards(topic, names);
    long deadline = Watchdog.now() + wait.toMillis();
    var pending = new ArrayDeque<>(names);
    while (!pending.isEmpty()) {
      int leftMs = (int) Math.min(Math.max(deadline - Watchdog.now(), 0), MAX_WAIT_MS);
      var path = shardsPath(topic) + "/" + quote(pending.peek()) + "?wait_ms=" + leftMs;
      var response = request("DELETE", path, null, leftMs);
      if (response.status() >= 300) throw new RosterException(response);
      if (response.status() == 204) pending.remove();
      else if (leftMs == 0) return false;
    }
    return true;
  }

  /** The sorted names of the topic's shards, without those that are being deleted. */
  public List<String> listShards(String topic) throws RosterException {
    var names = new TreeSet<String>();
    for (var query = ""; ; ) {
      var response = request("GET", shardsPath(topic) + query, null, 0);
      var error = response.result().get("error");
      if ("UNKNOWN_TOPIC_OR_PARTITION".equals(error)) return List.of();
      var page = resultOf(response);
      for (var item : (List<?>) page.get("shards")) {
        var shard = Json.object(item);
        if ("live".equals(shard.getOrDefault("phase", "live"))) {
          names.add(shard.getOrDefault("name", shard.get("partition")).toString());
        }
      }
      if (page.get("next") == null) return List.copyOf(names);
      query = "?after=" + quote(page.get("next").toString());
    }
  }

  /** Creates and deletes shards so that the topic has exactly these. This is not atomic. */
  public Changes syncShards(String topic, Collection<String> names, boolean allowEmpty)
      throws RosterException {
    if (names.isEmpty() && !allowEmpty) {
      throw new IllegalArgumentException(
          "an empty list deletes all shards of " + topic + ": pass allowEmpty");
    }
    Set<String> wanted = new TreeSet<>(names), existing = new TreeSet<>(listShards(topic));
    var created = wanted.stream().filter(name -> !existing.contains(name)).toList();
    var deleted = existing.stream().filter(name -> !wanted.contains(name)).toList();
    createShards(topic, created);
    deleteShards(topic, deleted);
    return new Changes(created, deleted);
  }

  /** Looks up the owner of "topic/name". */
  public Optional<Owner> owner(String group, String shard) throws RosterException {
    var path = "/v1/groups/" + quote(group) + "/owners/" + quote(shard).replace("%2F", "/");
    return Optional.ofNullable(
        ownerOf(Json.object(call("GET", path, null).get("owners")).get(shard)));
  }

  /** Shows all owners, now and after each change, while goesOn says so. Retries on outages. */
  public void watch(String group, Predicate<Map<String, Owner>> goesOn)
      throws RosterException, InterruptedException {
    var path = "/v1/groups/" + quote(group) + "/owners?wait_ms=" + WATCH_WAIT_MS;
    var owners = new HashMap<String, Owner>();
    var known = ""; // the query for the last version, which has a meaning only in its cluster
    while (!Thread.interrupted()) {
      var response = attempt("GET", path + known, null, WATCH_WAIT_MS + TIMEOUT_MS, "version");
      if (response.status() == 503) continue;
      var result = resultOf(response);
      var latest =
          "&cluster=%s&version=%s"
              .formatted(quote(String.valueOf(result.get("cluster"))), result.get("version"));
      if (latest.equals(known)) continue;
      known = latest;
      if (!result.containsKey("since")) owners.clear();
      Json.object(result.get("owners"))
          .forEach((shard, owner) -> owners.compute(shard, (id, old) -> ownerOf(owner)));
      if (!goesOn.test(Map.copyOf(owners))) return;
    }
    throw new InterruptedException();
  }

  /** Starts a router for the group. Keep it for many calls, and close it. */
  public Router router(String group) {
    return new Router(this, group);
  }

  /** Sends a request, with failover. The body may be null. An interrupt ends it. */
  public Map<String, Object> call(String method, String path, Map<String, ?> body)
      throws RosterException {
    return resultOf(request(method, path, body, 0));
  }

  private void changeShards(String topic, String change, List<String> names)
      throws RosterException {
    for (int i = 0; i < names.size(); i += NAMES_PER_REQUEST) {
      var batch = names.subList(i, Math.min(i + NAMES_PER_REQUEST, names.size()));
      call("POST", shardsPath(topic), Map.of(change, batch));
    }
  }

  private static String shardsPath(String topic) {
    return "/v1/topics/" + quote(topic) + "/shards";
  }

  private static Map<String, Object> resultOf(Response response) throws RosterException {
    if (response.status() >= 300) throw new RosterException(response);
    return response.result();
  }

  private static Owner ownerOf(Object result) {
    var it = Json.object(result);
    return result == null
        ? null
        : new Owner(
            (Long) it.get("owner_epoch"),
            (String) it.get("member"),
            (String) it.get("name"),
            (String) it.get("address"));
  }
}
