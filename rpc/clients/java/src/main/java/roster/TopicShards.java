package roster;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/** The requests that list and change the shards of one topic. They throw RequestException. */
record TopicShards(Nodes nodes, String topic) {
  /** This many names of the maximum length fit into a request. */
  static final int NAMES_PER_REQUEST = 4000;

  long version() {
    return (Long) readPage("?limit=1").get("version");
  }

  /** Returns the sorted names of the live shards. */
  Set<String> liveNames() {
    var names = new TreeSet<String>();
    var query = "";
    while (true) {
      var page = readPage(query);
      for (var item : (List<?>) page.get("shards")) {
        var shard = Json.object(item);
        if (!shard.containsKey("phase")) { // The topic's shards are numbered.
          names.add(shard.get("partition").toString());
        } else if ("live".equals(shard.get("phase"))) {
          names.add((String) shard.get("name"));
        }
      }
      if (page.get("next") == null) {
        return names;
      }
      query = "?after=" + Nodes.quote(page.get("next").toString());
    }
  }

  /** The operation is "create" or "delete". Each request also has the fields. */
  void change(String operation, Collection<String> names, Map<String, Object> fields) {
    var all = List.copyOf(names);
    for (int start = 0; start < all.size(); start += NAMES_PER_REQUEST) {
      var batch = all.subList(start, Math.min(start + NAMES_PER_REQUEST, all.size()));
      var body = new HashMap<>(fields);
      body.put(operation, batch);
      nodes.request("POST", path(), body, 0, "created_count").bodyOrThrow();
    }
  }

  /** Sends a whole list as the field "names" or "stream_shards", and returns the response. */
  Map<String, Object> sync(long version, String field, List<?> items) {
    var body = Map.of("if_version", version, field, items);
    return nodes.request("PUT", path(), body, Nodes.MAX_WAIT_MS, "version").bodyOrThrow();
  }

  /** Returns whether the owners have released a deleted shard by the deadline. */
  boolean awaitDeletion(String name, long deadlineMs) {
    while (true) {
      int waitMs = Math.clamp(deadlineMs - Clock.nowMs(), 0, Nodes.MAX_WAIT_MS);
      var target = path() + "/" + Nodes.quote(name) + "?wait_ms=" + waitMs;
      var response = nodes.request("DELETE", target, null, waitMs);
      if (!response.isSuccess()) {
        throw response.toException();
      }
      if (response.status() == Response.NO_CONTENT) {
        return true;
      }
      if (waitMs == 0 || Threads.isInterrupted()) {
        return false;
      }
    }
  }

  /** A missing topic has version 0 and no shards. */
  private Map<String, Object> readPage(String query) {
    var response = nodes.request("GET", path() + query, null, 0, "version");
    if ("UNKNOWN_TOPIC_OR_PARTITION".equals(response.errorName())) {
      return Map.of("version", 0L, "shards", List.of());
    }
    return response.bodyOrThrow();
  }

  private String path() {
    return "/v1/topics/" + Nodes.quote(topic) + "/shards";
  }
}
