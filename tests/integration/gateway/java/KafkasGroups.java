import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.Consumed;

/**
 * Uses share and streams groups. The arguments are "direct" or "gateway", a topic with one
 * partition, which also prefixes the groups, and settings as name=value. The first run prepares
 * groups for the second.
 */
public class KafkasGroups {
  static final Properties SETTINGS = new Properties();
  static String topic;
  static Admin admin;
  static Producer<String, String> producer;

  public static void main(String[] words) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace(System.out);
      Runtime.getRuntime().halt(1);
    });
    topic = words[1];
    for (String word : List.of(words).subList(2, words.length)) {
      SETTINGS.put(word.split("=", 2)[0], word.split("=", 2)[1]);
    }
    admin = Admin.create(SETTINGS);
    producer = new KafkaProducer<>(SETTINGS, new StringSerializer(), new StringSerializer());
    if (words[0].equals("direct")) {
      admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
      write("a");
      for (String group : List.of("described", "deleted")) {
        rewind(group);
      }
      stream("fetched", "streams", "a");
      admin
          .incrementalAlterConfigs(
              Map.of(
                  new ConfigResource(ConfigResource.Type.GROUP, topic + "shared"),
                  List.of(
                      new AlterConfigOp(
                          new ConfigEntry("share.auto.offset.reset", "earliest"),
                          AlterConfigOp.OpType.SET))))
          .all()
          .get();
    } else {
      useGateway();
    }
    System.exit(0);
  }

  static void useGateway() throws Exception {
    expectListed("deleted Share", "described Share", "fetched Streams");
    stream("changed", "classic", "a");
    String large = "b".repeat(200_000); // the gateway streams such a response
    write(large);
    stream("changed", "streams", large);
    share("shared", "a", large);
    admin.describeStreamsGroups(List.of(topic + "changed")).all().get();
    admin
        .listShareGroupOffsets(Map.of(topic + "shared", new ListShareGroupOffsetsSpec()))
        .all()
        .get();
    admin.deleteShareGroupOffsets(topic + "shared", Set.of(topic)).all().get();

    admin.describeShareGroups(List.of(topic + "described", topic + "shared")).all().get();
    admin.deleteShareGroups(List.of(topic + "deleted")).all().get();
    expect(
        1L,
        admin
            .listStreamsGroupOffsets(Map.of(topic + "fetched", new ListStreamsGroupOffsetsSpec()))
            .partitionsToOffsetAndMetadata(topic + "fetched")
            .get()
            .get(new TopicPartition(topic, 0))
            .offset());
    admin.describeStreamsGroups(List.of(topic + "fetched")).all().get();
    expectListed("changed Streams", "described Share", "fetched Streams", "shared Share");
  }

  static void expect(Object wanted, Object found) {
    if (!wanted.equals(found)) {
      throw new AssertionError(String.format("expected %.200s, found %.200s", wanted, found));
    }
  }

  static void expectListed(String... groups) throws Exception {
    expect(
        List.of(groups),
        admin.listGroups().all().get().stream()
            .filter(g -> g.groupId().contains(topic))
            .map(g -> g.groupId().replace(topic, "") + " " + g.type().get())
            .sorted()
            .toList());
  }

  static void write(String value) throws Exception {
    producer.send(new ProducerRecord<>(topic, value)).get();
  }

  static void rewind(String group) throws Exception {
    admin
        .alterShareGroupOffsets(topic + group, Map.of(new TopicPartition(topic, 0), 0L))
        .all()
        .get();
  }

  static Properties with(Map<String, Object> more) {
    Properties settings = new Properties();
    settings.putAll(SETTINGS);
    settings.putAll(more);
    return settings;
  }

  static void share(String group, String... values) {
    List<String> read = new ArrayList<>();
    try (var consumer =
        new KafkaShareConsumer<>(
            with(Map.of("group.id", topic + group)),
            new StringDeserializer(),
            new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (read.size() < values.length) {
        consumer.poll(Duration.ofMillis(200)).forEach(record -> read.add(record.value()));
      }
      consumer.commitSync().values().forEach(error -> expect(Optional.empty(), error));
    }
    expect(List.of(values), read);
  }

  /** Runs an application until it has processed one record, which must be this one. */
  static void stream(String group, String protocol, String value) throws Exception {
    BlockingQueue<String> read = new LinkedBlockingQueue<>();
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream(topic, Consumed.with(Serdes.String(), Serdes.String()))
        .foreach((k, v) -> read.add(v));
    Properties settings =
        with(
            Map.of(
                "application.id",
                topic + group,
                "group.protocol",
                protocol,
                "processing.guarantee",
                "exactly_once_v2"));
    if (protocol.equals("classic")) {
      settings.put("session.timeout.ms", 15_000);
    }
    try (KafkaStreams streams = new KafkaStreams(builder.build(), settings)) {
      streams.start();
      expect(value, read.take());
    }
  }
}
