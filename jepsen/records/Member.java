import java.time.Duration;
import java.time.LocalTime;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.AuthorizationException;

/** Consumes the input for one round. After an error it starts again with new clients. */
final class Member extends Thread implements ConsumerRebalanceListener {
  private static final int TIMEOUT_MS = 10_000, ABORT_ONE_IN = 8;
  private static final Duration CLOSE = Duration.ofSeconds(3);

  private final Group group;
  private final Journal journal;
  private Consumer<String, Long> consumer;
  private Producer<String, Long> producer; // null without transactions

  Member(Group group, int number) {
    super(group.getName() + "-" + number);
    this.group = group;
    journal = group.records.journal;
  }

  @Override
  public void run() {
    while (group.isActive) {
      open();
      attempt(this::consume);
      if (producer != null) {
        attempt(() -> producer.close(Duration.ZERO));
      }
      attempt(() -> consumer.close(CloseOptions.timeout(CLOSE)));
    }
  }

  private void attempt(Runnable action) {
    try {
      action.run();
    } catch (AuthorizationException error) {
      throw error; // no fault may look like a missing permission
    } catch (KafkaException | IllegalStateException error) {
      System.err.printf("%s %s: %s (%s)%n", LocalTime.now(), getName(), error, error.getCause());
    }
  }

  private void open() {
    var settings = new HashMap<String, Object>();
    settings.put("group.id", group.getName());
    settings.put("client.id", getName());
    settings.put("group.protocol", group.protocol);
    settings.put("isolation.level", "read_committed");
    settings.put("auto.offset.reset", "none");
    settings.put("max.poll.interval.ms", 2 * TIMEOUT_MS);
    settings.put("default.api.timeout.ms", TIMEOUT_MS);
    if (group.protocol.equals("classic")) {
      settings.put("session.timeout.ms", TIMEOUT_MS);
      settings.put("heartbeat.interval.ms", 1000);
    }
    consumer = group.records.clients.consumer(settings);
    if (group.isTransactional) {
      var producerSettings = new HashMap<String, Object>();
      producerSettings.put("transactional.id", getName());
      producerSettings.put("transaction.timeout.ms", 2 * TIMEOUT_MS);
      producerSettings.put("max.block.ms", TIMEOUT_MS);
      producer = group.records.clients.producer(producerSettings);
    }
  }

  private void consume() {
    if (producer != null) {
      producer.initTransactions();
    }
    consumer.subscribe(List.of(Records.INPUT), this);
    while (group.isActive) {
      var batch = consumer.poll(Records.PERIOD);
      if (batch.isEmpty()) {
        continue;
      }
      batch.forEach(r -> note("processed", r.partition(), r.offset(), 0));
      if (producer != null) {
        copy(batch);
      } else {
        commit(batch.nextOffsets());
      }
    }
  }

  /** Unlike commitSync(), this sends one request, so none is in flight after a success. */
  private void commit(Map<TopicPartition, OffsetAndMetadata> offsets) {
    Runnable acknowledge = noteCommit(offsets);
    consumer.commitAsync(
        offsets,
        (ignored, error) -> {
          if (error == null) {
            acknowledge.run();
          }
        });
  }

  /** Writes each record's offset to the output, in a transaction that sometimes aborts. */
  private void copy(ConsumerRecords<String, Long> batch) {
    var membership = consumer.groupMetadata();
    producer.beginTransaction();
    batch.forEach(r ->
        producer.send(
            new ProducerRecord<>(Records.OUTPUT, r.partition(), group.getName(), r.offset())));
    producer.sendOffsetsToTransaction(batch.nextOffsets(), membership);
    if (group.random.nextInt(ABORT_ONE_IN) == 0) {
      producer.abortTransaction();
      note("aborted", 0, 0, 0);
      seekToCommitted(batch.partitions());
    } else {
      Runnable acknowledge = noteCommit(batch.nextOffsets());
      producer.commitTransaction();
      acknowledge.run();
    }
  }

  /** Notes that a commit begins. The result notes that it has succeeded. */
  private Runnable noteCommit(Map<TopicPartition, OffsetAndMetadata> offsets) {
    long operation = journal.nextOperation();
    offsets.forEach((p, next) -> note("commit", p.partition(), next.offset(), operation));
    return () ->
        offsets.forEach((p, next) -> {
          note("committed", p.partition(), next.offset(), operation);
          group.offsets.put(p, next.offset());
        });
  }

  private void seekToCommitted(Set<TopicPartition> partitions) {
    long operation = journal.nextOperation();
    partitions.forEach(p -> note("fetch", p.partition(), 0, operation));
    var committed = consumer.committed(partitions);
    for (var p : partitions) {
      long offset = committed.get(p) == null ? 0 : committed.get(p).offset();
      note("fetched", p.partition(), offset, operation);
      group.offsets.put(p, offset);
      consumer.seek(p, offset);
    }
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    seekToCommitted(Set.copyOf(partitions));
  }

  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    // Every batch is committed before the next poll.
  }

  private void note(String what, int partition, long offset, long operation) {
    journal.note(what, group.getName(), partition, offset, operation);
  }
}
