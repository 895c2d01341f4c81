import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A member of a group by Java's kafka-clients, of either group protocol; the same program for 3.9
 * and 4.x.
 */
public class Client implements ConsumerRebalanceListener {
  private static final Duration POLL = Duration.ofMillis(100);

  private final Map<String, String> args = new HashMap<>();
  private final Queue<String> lines = new ConcurrentLinkedQueue<>();
  private final KafkaConsumer<byte[], byte[]> consumer;
  private long polls;
  private long records;

  public static void main(String[] words) {
    new Client(words).run();
  }

  private Client(String[] words) {
    for (String word : words) {
      String[] pair = word.split("=", 2);
      args.put(pair[0], pair[1]);
    }
    Properties config = new Properties();
    config.put("bootstrap.servers", args.get("bootstrap"));
    config.put("group.id", args.get("group"));
    config.put("client.id", args.get("client"));
    boolean isNew = "consumer".equals(args.get("protocol"));
    if (isNew) {
      config.put("group.protocol", "consumer");
    } else { // the server decides about these with the new protocol, which rejects them
      config.put("session.timeout.ms", args.get("session_ms"));
      config.put("heartbeat.interval.ms", args.get("heartbeat_ms"));
    }
    config.put("enable.auto.commit", args.getOrDefault("auto_commit", "false"));
    config.put("key.deserializer", ByteArrayDeserializer.class.getName());
    config.put("value.deserializer", ByteArrayDeserializer.class.getName());
    if (args.containsKey("instance")) {
      config.put("group.instance.id", args.get("instance"));
    }
    if (args.containsKey("metadata_ms")) {
      config.put("metadata.max.age.ms", args.get("metadata_ms"));
    }
    args.forEach((name, value) -> {
      if (name.startsWith("set.")) {
        config.put(name.substring("set.".length()), value);
      }
    });
    consumer = new KafkaConsumer<>(config);
    if (args.containsKey("pattern")) {
      subscribe(args.get("pattern"), isNew);
    } else if ("false".equals(args.get("listener"))) {
      consumer.subscribe(List.of(args.get("topics").split(",")));
    } else {
      consumer.subscribe(List.of(args.get("topics").split(",")), this);
    }
    emit("ready", "\"library\":" + quote("kafka-clients " + version()));
    Thread reader = new Thread(this::read);
    reader.setDaemon(true);
    reader.start();
  }

  /**
   * With the new protocol 4.x has the server evaluate a pattern. By reflection: 3.9 has no such
   * call.
   */
  private void subscribe(String pattern, boolean isNew) {
    try {
      Class<?> kind = Class.forName("org.apache.kafka.clients.consumer.SubscriptionPattern");
      if (isNew) {
        KafkaConsumer.class
            .getMethod("subscribe", kind, ConsumerRebalanceListener.class)
            .invoke(consumer, kind.getConstructor(String.class).newInstance(pattern), this);
        return;
      }
    } catch (ClassNotFoundException error) {
      // 3.9: the client evaluates it, with either protocol.
    } catch (ReflectiveOperationException error) {
      throw new IllegalStateException(error);
    }
    consumer.subscribe(Pattern.compile(pattern), this);
  }

  private static String version() {
    Properties about = new Properties();
    try (InputStream file =
        KafkaConsumer.class.getResourceAsStream("/kafka/kafka-version.properties")) {
      about.load(file);
    } catch (IOException error) {
      return "of unknown version";
    }
    return about.getProperty("version");
  }

  private void read() {
    try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in))) {
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        lines.add(line);
      }
    } catch (IOException error) {
      emit("error", failure(error));
    }
    Runtime.getRuntime().halt(0);
  }

  private void run() {
    while (true) {
      try {
        consumer.poll(POLL).forEach(this::report);
      } catch (RuntimeException error) {
        emit("error", failure(error));
      }
      polls++;
      beSlow("poll");
      for (String line = lines.poll(); line != null; line = lines.poll()) {
        if (line.equals("leave")) {
          consumer.close();
          emit("left", "");
          System.exit(0);
        }
        List<String> words = List.of(line.split(" "));
        if (words.get(0).equals("subscribe")) {
          consumer.subscribe(words.subList(1, words.size()), this);
        } else {
          execute(words);
        }
      }
    }
  }

  /** Waits for as long as the application is slow in this place: assign, revoke or poll. */
  private void beSlow(String place) {
    File file = new File(args.get("slow_files") + "." + place);
    if (!args.containsKey("slow_files") || !file.isFile()) {
      return;
    }
    emit("slow", "\"place\":" + quote(place));
    while (file.isFile()) {
      LockSupport.parkNanos(POLL.toNanos());
    }
    emit("slow-over", "\"place\":" + quote(place));
  }

  private void report(ConsumerRecord<byte[], byte[]> record) {
    records++;
    emit(
        "read",
        "\"partition\":"
            + quote(record.topic() + ":" + record.partition())
            + ",\"offset\":"
            + record.offset()
            + ",\"value\":"
            + quote(new String(record.value())));
    File busyFile = new File(args.getOrDefault("busy_file", ""));
    if (!busyFile.isFile()) {
      return;
    }
    emit("busy", "\"partition\":" + quote(record.topic() + ":" + record.partition()));
    while (busyFile.isFile()) {
      LockSupport.parkNanos(POLL.toNanos());
    }
  }

  private void execute(List<String> words) {
    List<String> rest = words.subList(2, words.size());
    StringBuilder fields = new StringBuilder("\"id\":" + words.get(1));
    String event =
        switch (words.get(0)) {
          case "commit" -> "committed";
          case "fetch" -> "fetched";
          default -> "status";
        };
    try {
      switch (event) {
        case "committed" -> {
          Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
          rest.forEach(word ->
              offsets.put(
                  place(word.split("=")[0]),
                  new OffsetAndMetadata(Long.parseLong(word.split("=")[1]))));
          fields.append(",\"offsets\":").append(offsets(offsets));
          consumer.commitSync(offsets);
          fields.append(identity());
        }
        case "fetched" -> {
          Map<TopicPartition, OffsetAndMetadata> found =
              consumer.committed(rest.stream().map(Client::place).collect(Collectors.toSet()));
          fields.append(",\"offsets\":").append(offsets(found));
        }
        default ->
            fields.append(
                ",\"polls\":"
                    + polls
                    + ",\"records\":"
                    + records
                    + ",\"owned\":"
                    + names(consumer.assignment())
                    + identity());
      }
    } catch (RuntimeException error) {
      fields.append(",\"error\":{").append(failure(error)).append('}');
    }
    emit(event, fields.toString());
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> assigned) {
    emit("assigned", "\"partitions\":" + names(assigned) + identity());
    if ("true".equals(args.get("position"))) {
      assigned.forEach(consumer::position);
    }
    if (!assigned.isEmpty()) {
      beSlow("assign");
    }
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> revoked) {
    giveUp("revoked", revoked);
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> lost) {
    giveUp("lost", lost);
  }

  private void giveUp(String event, Collection<TopicPartition> partitions) {
    if (!partitions.isEmpty()) {
      beSlow("revoke");
    }
    emit(event, "\"partitions\":" + names(partitions));
  }

  // What follows turns things into JSON.

  private String identity() {
    ConsumerGroupMetadata group = consumer.groupMetadata();
    return ",\"member_id\":" + quote(group.memberId()) + ",\"generation\":" + group.generationId();
  }

  static String failure(Exception error) {
    boolean isKafkas = error instanceof ApiException;
    return "\"code\":"
        + (isKafkas ? String.valueOf(Errors.forException(error).code()) : "null")
        + ",\"text\":"
        + quote(error + (error.getCause() == null ? "" : "; " + error.getCause()));
  }

  private static TopicPartition place(String word) {
    int colon = word.lastIndexOf(':');
    return new TopicPartition(
        word.substring(0, colon), Integer.parseInt(word.substring(colon + 1)));
  }

  private static String name(TopicPartition partition) {
    return partition.topic() + ":" + partition.partition();
  }

  private static String names(Collection<TopicPartition> partitions) {
    return list(partitions.stream().map(Client::name).sorted().toList());
  }

  private static String list(List<String> texts) {
    return texts.stream().map(Client::quote).collect(Collectors.joining(",", "[", "]"));
  }

  private static String offsets(Map<TopicPartition, OffsetAndMetadata> offsets) {
    return offsets.entrySet().stream()
        .map(e ->
            quote(name(e.getKey())) + ":" + (e.getValue() == null ? -1 : e.getValue().offset()))
        .collect(Collectors.joining(",", "{", "}"));
  }

  private static String quote(String text) {
    StringBuilder out = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c == '"' || c == '\\') {
        out.append('\\').append(c);
      } else if (c < ' ') {
        out.append(String.format("\\u%04x", (int) c));
      } else {
        out.append(c);
      }
    }
    return out.append('"').toString();
  }

  static synchronized void emit(String event, String fields) {
    System.out.println(
        "{\"event\":\""
            + event
            + "\",\"wall_ms\":"
            + System.currentTimeMillis()
            + (fields.isEmpty() ? "" : ",")
            + fields
            + "}");
    System.out.flush();
  }
}
