import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.RangeAssignor;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** One consumer and its application, which processes a fake feed of each partition that it owns. */
class Worker extends Thread implements ConsumerRebalanceListener {
  private static final Duration POLL_TIMEOUT = Duration.ofMillis(20);
  private static final Duration CALL_TIMEOUT = Duration.ofSeconds(10);
  private static final long UNKNOWN = -1;
  private static final long NO_OFFSET = -1;
  private static final int NO_LEADER_EPOCH = -1;
  private static final int NO_ERROR = 0;

  private final Driver driver;
  private final Map<String, String> args;
  private final KafkaConsumer<byte[], byte[]> consumer;
  private final Random rng;

  /** The next offset to process in each owned partition, or UNKNOWN until it has been fetched. */
  private final Map<TopicPartition, Long> positions = new HashMap<>();

  private long lastNumber;
  private volatile boolean isClosing;

  Worker(Driver driver, String name, Map<String, String> args) {
    super(name);
    this.driver = driver;
    this.args = args;
    rng = new Random(Long.parseLong(args.get("seed")) + name.hashCode());
    Properties config = new Properties();
    config.put("bootstrap.servers", args.get("bootstrap"));
    config.put("group.id", args.get("group"));
    config.put("client.id", name);
    config.put("session.timeout.ms", args.get("session_ms"));
    config.put("max.poll.interval.ms", args.get("rebalance_ms"));
    config.put("heartbeat.interval.ms", args.get("heartbeat_ms"));
    config.put("enable.auto.commit", "false");
    if ("range".equals(args.get("assignor"))) {
      config.put("partition.assignment.strategy", RangeAssignor.class.getName());
    }
    config.put("key.deserializer", ByteArrayDeserializer.class.getName());
    config.put("value.deserializer", ByteArrayDeserializer.class.getName());
    consumer = new KafkaConsumer<>(config);
    consumer.subscribe(List.of(args.get("topics").split(",")), this);
  }

  void end() {
    isClosing = true;
  }

  @Override
  public void run() {
    driver.report(
        getName(), "ready", "\"library\":" + Json.quote("kafka-clients " + Json.version()));
    long intervalNs = Long.parseLong(args.get("pace_ms")) * 1_000_000;
    long nextRoundNs = System.nanoTime() + intervalNs;
    while (!isClosing) {
      try {
        consumer.poll(POLL_TIMEOUT);
        if (System.nanoTime() >= nextRoundNs) {
          nextRoundNs = System.nanoTime() + intervalNs;
          work();
        }
      } catch (RuntimeException error) {
        driver.report(getName(), "error", "\"text\":" + Json.quote(error.toString()));
      }
    }
    try {
      consumer.close();
    } catch (RuntimeException error) {
      driver.report(getName(), "error", "\"text\":" + Json.quote(error.toString()));
    }
    driver.report(getName(), "closed", "");
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
    driver.reportAndWait(getName(), "assigned", rebalanceFields(assigned));
    assigned.forEach(partition -> positions.put(partition, UNKNOWN));
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
    try {
      commit(withPosition(revoked));
    } finally {
      revoked.forEach(positions::remove);
      driver.reportAndWait(getName(), "revoked", rebalanceFields(revoked));
    }
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> lost) {
    lost.forEach(positions::remove);
    driver.reportAndWait(getName(), "lost", rebalanceFields(lost));
  }

  /** Those of the partitions that are owned and have a position, in order. */
  private List<TopicPartition> withPosition(Collection<TopicPartition> partitions) {
    return partitions.stream()
        .filter(partition -> positions.getOrDefault(partition, UNKNOWN) != UNKNOWN)
        .sorted(Json.ORDER)
        .collect(Collectors.toList());
  }

  /** Advances each partition by a few records, and commits. */
  private void work() {
    List<TopicPartition> unfetched =
        positions.keySet().stream()
            .filter(partition -> positions.get(partition) == UNKNOWN)
            .toList();
    if (!unfetched.isEmpty()) {
      fetchPositions(unfetched);
    }
    List<TopicPartition> partitions = withPosition(positions.keySet());
    if (partitions.isEmpty()) {
      return;
    }
    partitions.forEach(partition -> positions.merge(partition, 1L + rng.nextInt(5), Long::sum));
    List<String> rows =
        partitions.stream()
            .map(partition -> Json.row(partition, positions.get(partition)))
            .toList();
    driver.reportAndWait(getName(), "processed", "\"rows\":" + Json.list(rows));
    commit(partitions);
  }

  /** Resumes at the committed offsets. After a failure, the next round tries again. */
  private void fetchPositions(List<TopicPartition> partitions) {
    long op =
        reportInvoke(
            "fetch", "\"parts\":" + Json.list(partitions.stream().map(Json::pair).toList()));
    try {
      List<String> rows = new ArrayList<>();
      var committed = consumer.committed(new HashSet<>(partitions), CALL_TIMEOUT);
      for (var entry : committed.entrySet()) {
        OffsetAndMetadata stored = entry.getValue();
        positions.put(entry.getKey(), stored == null ? 0 : Math.max(stored.offset(), 0));
        rows.add(fetchedRow(entry.getKey(), stored));
      }
      reportDone(op, rows);
    } catch (RuntimeException error) {
      reportDone(op, error);
    }
  }

  /** The history's row for a fetched offset, which is null if there is none. */
  private static String fetchedRow(TopicPartition partition, OffsetAndMetadata stored) {
    if (stored == null) {
      return Json.row(partition, NO_OFFSET, NO_LEADER_EPOCH, Json.quote(""), NO_ERROR);
    }
    int leaderEpoch = stored.leaderEpoch().orElse(NO_LEADER_EPOCH);
    return Json.row(
        partition, stored.offset(), leaderEpoch, Json.quote(stored.metadata()), NO_ERROR);
  }

  private void commit(List<TopicPartition> partitions) {
    if (partitions.isEmpty()) {
      return;
    }
    Map<TopicPartition, OffsetAndMetadata> offsets = new TreeMap<>(Json.ORDER);
    List<String> rows = new ArrayList<>();
    for (TopicPartition partition : partitions) {
      lastNumber++;
      String text = getName() + "/" + lastNumber + ";";
      offsets.put(partition, new OffsetAndMetadata(positions.get(partition), text));
      rows.add(Json.row(partition, positions.get(partition), NO_LEADER_EPOCH, Json.quote(text)));
    }
    long op = reportInvoke("commit", "\"parts\":" + Json.list(rows) + "," + identity());
    try {
      consumer.commitSync(offsets, CALL_TIMEOUT);
      reportDone(op, partitions.stream().map(partition -> Json.row(partition, NO_ERROR)).toList());
    } catch (RuntimeException error) {
      reportDone(op, error);
    }
  }

  private long reportInvoke(String f, String fields) {
    lastNumber++;
    driver.reportAndWait(
        getName(), "invoke", "\"op\":" + lastNumber + ",\"f\":" + Json.quote(f) + "," + fields);
    return lastNumber;
  }

  private void reportDone(long op, List<String> rows) {
    driver.report(
        getName(), "done", "\"op\":" + op + ",\"error\":null,\"parts\":" + Json.list(rows));
  }

  private void reportDone(long op, RuntimeException error) {
    String code = "\"exception\"";
    if (error instanceof TimeoutException) {
      code = "\"timeout\"";
    } else if (error instanceof ApiException && Errors.forException(error).code() > 0) {
      code = String.valueOf(Errors.forException(error).code());
    }
    String outcome =
        "\"error\":" + code + ",\"parts\":null,\"text\":" + Json.quote(error.toString());
    driver.report(getName(), "done", "\"op\":" + op + "," + outcome);
  }

  private String rebalanceFields(Collection<TopicPartition> partitions) {
    return "\"parts\":" + Json.byTopic(partitions) + "," + identity();
  }

  private String identity() {
    ConsumerGroupMetadata group = consumer.groupMetadata();
    return "\"member\":" + Json.quote(group.memberId()) + ",\"gen\":" + group.generationId();
  }
}
