package roster;

import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;

/** One of a worker's {@linkplain Worker#metrics metrics}. All methods are thread-safe. */
public final class Metric {
  /** How a metric's value changes. */
  public enum Type {
    /** It goes up and down. */
    GAUGE,
    /** It only goes up, from 0 when the worker was built. */
    COUNTER
  }

  private record Definition(Type type, String name, String help, ToLongFunction<Status> value) {}

  private static final List<Definition> DEFINITIONS =
      List.of(
          flag("roster_work_ready", "1 if /readyz succeeds.", Status::ready),
          flag("roster_work_lease_valid", "1 if the lease permits work.", Status::leaseValid),
          gauge("roster_work_shards", "Shards that the worker holds.", Status::shardCount),
          gauge(
              "roster_work_failing_shards",
              "Shards whose work is failing.",
              Status::failingShardCount),
          gauge(
              "roster_work_stalled_shards",
              "Shards whose work is stalled.",
              Status::stalledShardCount),
          counter(
              "roster_work_starts_total",
              "Times that work on a shard was started.",
              Status::startCount),
          counter(
              "roster_work_failures_total",
              "Times that work on a shard failed.",
              Status::failureCount),
          counter("roster_work_heartbeats_total", "Accepted heartbeats.", Status::heartbeatCount),
          counter(
              "roster_work_request_failures_total",
              "Heartbeats without a successful response.",
              Status::requestFailureCount),
          counter(
              "roster_work_contact_losses_total",
              "Times that the lease was not renewed in time.",
              Status::contactLossCount));

  private final Definition definition;
  private final Supplier<Status> status;

  private Metric(Definition definition, Supplier<Status> status) {
    this.definition = definition;
    this.status = status;
  }

  static List<Metric> allOf(Supplier<Status> status) {
    return DEFINITIONS.stream().map(definition -> new Metric(definition, status)).toList();
  }

  /** Returns the name in Prometheus, such as {@code roster_work_shards}. */
  public String name() {
    return definition.name();
  }

  /** Returns whether this is a gauge or a counter. */
  public Type type() {
    return definition.type();
  }

  /** Returns a description of one sentence. */
  public String help() {
    return definition.help();
  }

  /** Returns the value at the time of this call. */
  public long value() {
    return valueIn(status.get());
  }

  long valueIn(Status snapshot) {
    return definition.value().applyAsLong(snapshot);
  }

  private static Definition flag(String name, String help, Predicate<Status> isSet) {
    return gauge(name, help, status -> isSet.test(status) ? 1 : 0);
  }

  private static Definition gauge(String name, String help, ToLongFunction<Status> value) {
    return new Definition(Type.GAUGE, name, help, value);
  }

  private static Definition counter(String name, String help, ToLongFunction<Status> value) {
    return new Definition(Type.COUNTER, name, help, value);
  }
}
