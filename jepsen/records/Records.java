import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * Records SETTINGS JOURNAL SEED GROUP...
 *
 * <p>Produces numbered records until standard input ends. Then waits until every group has
 * committed them all, and writes the contents of both topics to the journal.
 */
public final class Records {
  static final String INPUT = "records-input", OUTPUT = "records-output";
  static final Duration PERIOD = Duration.ofMillis(500);
  private static final int FOREVER_MS = Integer.MAX_VALUE;

  final Clients clients;
  final Journal journal;

  /** The end offsets of the input; null while it grows. */
  volatile Map<TopicPartition, Long> ends;

  private Records(String settings, String journalPath) throws IOException {
    clients = new Clients(settings);
    journal = new Journal(journalPath);
  }

  public static void main(String[] words) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    var records = new Records(words[0], words[1]);
    long seed = Long.parseLong(words[2]);
    List<String> groups = Arrays.asList(words).subList(3, words.length);
    records.run(new Random(seed), groups);
  }

  private void run(Random random, List<String> names) throws InterruptedException {
    var groups = names.stream().map(name -> new Group(this, name, random.nextLong())).toList();
    try (var producer =
        clients.producer(Map.of("delivery.timeout.ms", FOREVER_MS, "max.block.ms", FOREVER_MS))) {
      producer.partitionsFor(OUTPUT); // creates the topic
      int partitions = producer.partitionsFor(INPUT).size();
      groups.forEach(Thread::start);
      produce(producer, partitions);
    }
    ends = read(INPUT, r -> journal.note("input", "-", r.partition(), r.offset(), r.value()));
    for (var group : groups) {
      group.join();
    }
    read(OUTPUT, r -> journal.note("output", r.key(), r.partition(), r.value(), 0));
    journal.note("done", "-", 0, 0, 0);
  }

  private void produce(Producer<String, Long> producer, int partitions)
      throws InterruptedException {
    var end = CompletableFuture.runAsync(Records::awaitEndOfInput);
    while (!end.isDone()) {
      for (int i = 0; i < 2 * partitions; i++) {
        long value = journal.nextOperation();
        producer.send(
            new ProducerRecord<>(INPUT, i % partitions, null, value),
            (at, error) -> {
              if (error == null) {
                journal.note("produced", "-", at.partition(), at.offset(), value);
              }
            });
      }
      Thread.sleep(PERIOD.toMillis());
    }
  }

  private static void awaitEndOfInput() {
    try {
      System.in.readAllBytes();
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  /** Visits all committed records, waiting for open transactions. Returns the end offsets. */
  private Map<TopicPartition, Long> read(
      String topic, Consumer<ConsumerRecord<String, Long>> visit) {
    try (var uncommitted = clients.consumer(Map.of("default.api.timeout.ms", FOREVER_MS));
        var reader = clients.consumer(Map.of("isolation.level", "read_committed"))) {
      var partitions =
          uncommitted.partitionsFor(topic).stream()
              .map(info -> new TopicPartition(topic, info.partition()))
              .toList();
      // For the reader, a partition would end at its first open transaction.
      var last = uncommitted.endOffsets(partitions);
      reader.assign(last.keySet());
      last.keySet().forEach(partition -> reader.seek(partition, 0));
      while (last.keySet().stream().anyMatch(p -> reader.position(p) < last.get(p))) {
        reader.poll(PERIOD).forEach(visit);
      }
      return last;
    }
  }
}
