package roster.spring;

import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import roster.StartFrom;

/**
 * The properties that begin with {@code roster}. One that is not set is null, and leaves the
 * library's default in place.
 *
 * @param nodes Nodes of the cluster, each as [https://]host[:port].
 * @param autoStartup Whether to start the Worker beans with the application.
 * @param affectsReadiness Whether the application is ready only while its workers are. This suits a
 *     pure worker, and not a service behind a load balancer.
 * @param token Bearer token.
 * @param tokenFile File whose first line is a bearer token.
 * @param user User for authentication with a password.
 * @param password Password of the user.
 * @param passwordFile File whose first line is the password of the user.
 * @param caFile PEM file of the authorities to trust, instead of the JDK's trust store.
 * @param certFile PEM file of the client's certificate and its chain.
 * @param keyFile PEM file of the certificate's key.
 * @param worker Settings of each injected Worker.Builder.
 */
@ConfigurationProperties("roster")
public record RosterProperties(
    @DefaultValue("127.0.0.1:9095") List<String> nodes,
    @DefaultValue("true") boolean autoStartup,
    @DefaultValue("false") boolean affectsReadiness,
    String token,
    String tokenFile,
    String user,
    String password,
    String passwordFile,
    String caFile,
    String certFile,
    String keyFile,
    @DefaultValue Worker worker) {

  /** Leaves out the credentials. */
  @Override
  public String toString() {
    return "RosterProperties[nodes=" + nodes + ", worker=" + worker + "]";
  }

  /**
   * The properties that begin with {@code roster.worker}. Each is an option of {@code
   * Worker.Builder}.
   *
   * @param group Group to join. It is required if a Worker.Builder is injected.
   * @param topics Topics whose shards the group divides among its members.
   * @param name Identity that outlasts restarts. A new worker fences the old one of its name.
   * @param address Address that others get when they look up the owner of a shard.
   * @param rack Rack or zone in which the worker runs.
   * @param labels What the worker has, such as gpu or region=eu. Shards can require labels.
   * @param capacity Relative capacity for load, 1 by default. With 0, only pinned shards come here.
   * @param startFrom Where the group starts in a new topic, at the earliest offset by default.
   * @param sessionTimeout How long a silent worker keeps its shards, 10 seconds by default.
   * @param releaseTimeout How long the work and the holds may take to stop in a handover. By
   *     default there is no limit, except for 60 seconds in a shutdown.
   * @param drainTimeout How long the work may continue in a shutdown, while the cluster moves the
   *     shards. By default it stops at once.
   * @param restartTimeout How long the shards are reserved for the next worker of the same name. By
   *     default they move at once.
   * @param prepareTimeout How long a move waits for the warm-up, 60 seconds by default.
   */
  public record Worker(
      String group,
      List<String> topics,
      String name,
      String address,
      String rack,
      List<String> labels,
      Integer capacity,
      StartFrom startFrom,
      Duration sessionTimeout,
      Duration releaseTimeout,
      Duration drainTimeout,
      Duration restartTimeout,
      Duration prepareTimeout) {}
}
