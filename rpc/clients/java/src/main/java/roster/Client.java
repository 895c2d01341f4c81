package roster;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import roster.Authenticator.Setting;

/**
 * A client of one Roster cluster. It manages shards and looks up their owners. Threads and
 * {@linkplain Worker workers} may share it.
 *
 * <p>The client connects on demand, and follows the leader. A request that fails throws an {@link
 * RequestException}. That is an {@link UnavailableException} if no leader responds for ten seconds.
 * An interrupt ends the retries sooner, and remains set.
 */
public final class Client implements AutoCloseable {
  /** Bounds how long a watch stays at an unresponsive node. */
  private static final int WATCH_WAIT_MS = 5000;

  final Nodes nodes;

  private Client(Builder builder) {
    nodes = new Nodes(builder.nodes, new Authenticator(builder.settings, builder.tokenProvider));
  }

  /**
   * Returns a client of these {@linkplain Builder#nodes(Collection) nodes}, with any credentials
   * that the environment has.
   */
  public static Client create(String... nodes) {
    return builder().nodes(nodes).build();
  }

  /** Returns a builder, for a client with explicit credentials. */
  public static Builder builder() {
    return new Builder();
  }

  /** Creates the shards, and the topic, unless they exist. */
  public void createShards(String topic, Collection<String> names) {
    new TopicShards(nodes, topic).change("create", names, Map.of());
  }

  /** Creates the shards unless they exist, and sets the labels that each of them requires. */
  public void createShards(String topic, Collection<String> names, Collection<String> requires) {
    new TopicShards(nodes, topic)
        .change("create", names, Map.of("requires", List.copyOf(requires)));
  }

  /** Deletes the shards and their offsets. It does not wait for their owners to release them. */
  public void deleteShards(String topic, Collection<String> names) {
    new TopicShards(nodes, topic).change("delete", names, Map.of());
  }

  /** Deletes the shards, and returns whether all were released within the timeout. */
  public boolean deleteShards(String topic, Collection<String> names, Duration timeout) {
    deleteShards(topic, names);
    var shards = new TopicShards(nodes, topic);
    long deadlineMs = Clock.nowMs() + Clock.toMs(timeout);
    for (var name : names) {
      if (!shards.awaitDeletion(name, deadlineMs)) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns the sorted names of the topic's shards, without deleted and stopped ones. A missing
   * topic has none.
   */
  public List<String> listShards(String topic) {
    return List.copyOf(new TopicShards(nodes, topic).liveNames());
  }

  /**
   * Makes a topic's shards follow a list, once.
   *
   * <p>A shard that leaves the list is unlisted. It stops, and keeps its offsets for a week by
   * default. If its name returns in that time, it resumes there, so never give an old name to a new
   * tenant. The descendants and the unretired ancestors of a listed shard are kept. Invalid names
   * are skipped, with a warning.
   *
   * <p>Any number of processes may do this at once. If the shards change after the lister was
   * called, the cluster rejects the outdated list, and the lister is called again.
   *
   * @throws E if the lister throws it, in which case nothing is changed
   * @throws RequestException with status 400 if the list is empty or too long, which changes
   *     nothing
   * @throws SyncConflictException if the list was outdated five times in a row
   * @see Worker.Builder#syncShards
   */
  public <E extends Exception> SyncResult syncShards(String topic, ShardLister<String, E> lister)
      throws E {
    return new ShardSync(new TopicShards(nodes, topic)).syncNames(lister);
  }

  /**
   * Like {@link #syncShards}, and also sets the labels that the shards require.
   *
   * @throws E if the lister throws it, in which case nothing is changed
   * @see Worker.Builder#syncNamedShards
   */
  public <E extends Exception> SyncResult syncNamedShards(
      String topic, ShardLister<NamedShard, E> lister) throws E {
    return new ShardSync(new TopicShards(nodes, topic)).syncNamed(lister);
  }

  /**
   * Like {@link #syncShards}, for the complete listing of a stream in any order. A stream shard
   * that leaves the listing is read until every group has finished it.
   *
   * @throws E if the lister throws it, in which case nothing is changed
   * @throws RequestException with status 400 if the listing is invalid, which changes nothing
   * @see Worker.Builder#syncStreamShards
   */
  public <E extends Exception> SyncResult syncStreamShards(
      String topic, ShardLister<StreamShard, E> lister) throws E {
    return new ShardSync(new TopicShards(nodes, topic)).syncStream(lister);
  }

  /** Returns the owner of the shard with the id {@code topic/name}, if it has one. */
  public Optional<Owner> owner(String group, String shardId) {
    var path = ownersPath(group) + "/" + Nodes.quote(shardId).replace("%2F", "/");
    var body = nodes.request("GET", path, null, 0, "version").bodyOrThrow();
    var owners = Json.object(body.get("owners"));
    return Optional.ofNullable(owners.get(shardId)).map(Owner::fromJson);
  }

  /**
   * Passes all owners by shard id to the listener, now and after each change. It blocks until the
   * listener returns false, and retries through outages.
   *
   * @throws InterruptedException within a few seconds after the thread is interrupted
   */
  public void watch(String group, Predicate<Map<String, Owner>> listener)
      throws InterruptedException {
    var path = ownersPath(group) + "?wait_ms=" + WATCH_WAIT_MS;
    int timeoutMs = WATCH_WAIT_MS + Nodes.TIMEOUT_MS;
    var owners = new HashMap<String, Owner>();
    var knownVersion = "";
    while (!Thread.interrupted()) {
      var response = nodes.attempt("GET", path + knownVersion, null, timeoutMs, "version");
      if (response.status() == Response.UNAVAILABLE) {
        continue;
      }
      var update = response.bodyOrThrow();
      var version = versionQuery(update);
      if (version.equals(knownVersion)) {
        continue;
      }
      knownVersion = version;
      applyUpdate(owners, update);
      if (!listener.test(Map.copyOf(owners))) {
        return;
      }
    }
    throw new InterruptedException();
  }

  /** Starts a router for the group. Keep it for many calls, and close it. */
  public Router router(String group) {
    return new Router(this, group);
  }

  /**
   * Sends a request of the worker protocol for which this class has no method.
   *
   * @param body the JSON object to send, or null
   * @return the JSON object of the response, in which integers are of the type {@link Long}
   */
  public Map<String, Object> call(String method, String path, Map<String, ?> body) {
    return nodes.request(method, path, body, 0).bodyOrThrow();
  }

  /** Closes the connections. Close the client's workers and routers first, or they reconnect. */
  @Override
  public void close() {
    nodes.disconnect();
  }

  private static String ownersPath(String group) {
    return "/v1/groups/" + Nodes.quote(group) + "/owners";
  }

  /** A version has a meaning only in its cluster, so the query names both. */
  private static String versionQuery(Map<String, Object> update) {
    var cluster = Nodes.quote(String.valueOf(update.get("cluster")));
    return "&cluster=" + cluster + "&version=" + update.get("version");
  }

  private static void applyUpdate(Map<String, Owner> owners, Map<String, Object> update) {
    boolean isDelta = update.containsKey("since");
    if (!isDelta) {
      owners.clear();
    }
    for (var entry : Json.object(update.get("owners")).entrySet()) {
      if (entry.getValue() == null) {
        owners.remove(entry.getKey());
      } else {
        owners.put(entry.getKey(), Owner.fromJson(entry.getValue()));
      }
    }
  }

  /**
   * Configures a {@link Client}. Only the nodes are required.
   *
   * <p>Credentials imply https. They default to the environment variables {@code
   * ROSTER_TOKEN_FILE}, {@code ROSTER_USER}, {@code ROSTER_PASSWORD}, {@code ROSTER_PASSWORD_FILE},
   * {@code ROSTER_CA_FILE}, {@code ROSTER_CERT_FILE} and {@code ROSTER_KEY_FILE}. Files are read
   * for each use, so they can be renewed. While one is missing or empty, its last good content is
   * used.
   */
  public static final class Builder {
    private final Map<Setting, String> settings = new EnumMap<>(Setting.class);
    private List<String> nodes = List.of();
    private Callable<String> tokenProvider;

    private Builder() {}

    /** Sets the nodes. See {@link #nodes(Collection)}. */
    public Builder nodes(String... nodes) {
      return nodes(List.of(nodes));
    }

    /**
     * Sets the nodes, each as {@code [https://]host[:port]}. The default port is 9095. One DNS name
     * with an address for each node is enough.
     */
    public Builder nodes(Collection<String> nodes) {
      this.nodes = List.copyOf(nodes);
      return this;
    }

    /** Sets a fixed bearer token. */
    public Builder token(String token) {
      Objects.requireNonNull(token);
      return tokenProvider(() -> token);
    }

    /**
     * Sets a provider of bearer tokens. It is called for each request, on another thread, and
     * should cache. While a call is overdue no other is made, and requests carry the previous
     * token. They also do while the provider throws or returns nothing.
     */
    public Builder tokenProvider(Callable<String> provider) {
      tokenProvider = Objects.requireNonNull(provider);
      return this;
    }

    /** Sets a file whose first line is a bearer token. */
    public Builder tokenFile(Path path) {
      return set(Setting.TOKEN_FILE, path);
    }

    /** Sets the user for authentication with a password. */
    public Builder user(String user) {
      return set(Setting.USER, user);
    }

    /** Sets the user's password. */
    public Builder password(String password) {
      return set(Setting.PASSWORD, password);
    }

    /** Sets a file whose first line is the user's password. */
    public Builder passwordFile(Path path) {
      return set(Setting.PASSWORD_FILE, path);
    }

    /** Sets the authorities to trust, in PEM. The default is the JDK's trust store. */
    public Builder caFile(Path path) {
      return set(Setting.CA_FILE, path);
    }

    /** Sets the client's certificate and its chain, in PEM. The file may also contain the key. */
    public Builder certFile(Path path) {
      return set(Setting.CERT_FILE, path);
    }

    /** Sets the certificate's key: unencrypted PKCS#8, PKCS#1 or SEC1, in PEM. */
    public Builder keyFile(Path path) {
      return set(Setting.KEY_FILE, path);
    }

    /**
     * Returns a client, which has not connected yet.
     *
     * @throws IllegalStateException if there is no node
     */
    public Client build() {
      if (nodes.isEmpty()) {
        throw new IllegalStateException("at least one node is required");
      }
      return new Client(this);
    }

    private Builder set(Setting setting, Object value) {
      settings.put(setting, value.toString());
      return this;
    }
  }
}
