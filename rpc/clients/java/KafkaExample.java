import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import roster.Client;
import roster.Shard;
import roster.StartFrom;
import roster.Worker;

/**
 * Takes a Kafka topic's partitions as shards, and reads them directly from the brokers. Arguments:
 * NODES BROKERS GROUP TOPIC [earliest|latest]
 */
public class KafkaExample {
  static final long POLL_MS = 20;
  static final int MAX_BUFFERED = 4; // batches per partition

  record Batch(List<ConsumerRecord<byte[], byte[]>> records, long nextOffset) {}

  /** The records fetched for one call of work(). The next call has a new buffer. */
  record Buffer(long start, BlockingQueue<Batch> batches) {}

  static final Map<TopicPartition, Buffer> wanted = new ConcurrentHashMap<>();

  static void process(Shard shard, ConsumerRecord<byte[], byte[]> record) {
    System.out.println(shard.id() + " offset " + record.offset() + " epoch " + shard.ownerEpoch());
  }

  static void work(Shard shard) throws InterruptedException {
    var partition = new TopicPartition(shard.topic(), Integer.parseInt(shard.name()));
    var buffer = new Buffer(shard.offset(), new LinkedBlockingQueue<>());
    wanted.put(partition, buffer);
    try {
      while (shard.isMine()) {
        var batch = buffer.batches().poll(POLL_MS, TimeUnit.MILLISECONDS);
        if (batch == null) {
          continue;
        }
        for (var record : batch.records()) {
          if (!shard.isMine()) {
            return;
          }
          process(shard, record);
          shard.save(record.offset() + 1);
        }
        shard.save(batch.nextOffset()); // past any transaction markers
      }
    } finally {
      wanted.remove(partition); // discards the buffered records before the release
    }
  }

  /** Fills the wanted buffers. Only this thread uses the consumer. */
  static void fetch(KafkaConsumer<byte[], byte[]> consumer) throws InterruptedException {
    Map<TopicPartition, Buffer> assigned = Map.of();
    while (true) {
      var previous = assigned;
      var buffers = Map.copyOf(wanted);
      assigned = buffers;
      if (!buffers.keySet().equals(previous.keySet())) {
        consumer.assign(buffers.keySet());
      }
      buffers.forEach((partition, buffer) -> {
        if (buffer != previous.get(partition)) {
          consumer.seek(partition, buffer.start());
        }
        if (buffer.batches().size() < MAX_BUFFERED) {
          consumer.resume(List.of(partition));
        } else {
          consumer.pause(List.of(partition));
        }
      });
      if (buffers.isEmpty()) {
        Thread.sleep(POLL_MS);
        continue;
      }
      var records = consumer.poll(Duration.ofMillis(POLL_MS));
      for (var next : records.nextOffsets().entrySet()) {
        var partition = next.getKey();
        var batch = new Batch(records.records(partition), next.getValue().offset());
        buffers.get(partition).batches().add(batch);
      }
    }
  }

  public static void main(String[] args) throws InterruptedException {
    var config = new HashMap<String, Object>();
    config.put("bootstrap.servers", args[1]);
    config.put("enable.auto.commit", false);
    config.put("auto.offset.reset", "earliest");
    config.put("isolation.level", "read_committed");
    config.put("fetch.max.wait.ms", 100);
    var consumer =
        new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    var fetcher =
        new Thread(() -> {
          try {
            fetch(consumer);
          } catch (Throwable error) {
            error.printStackTrace();
            Runtime.getRuntime().halt(1); // The watchdog frees the shards.
          }
        });
    fetcher.setDaemon(true);
    fetcher.start();
    var start = args.length > 4 ? args[4] : "earliest";
    try (var client = Client.create(args[0].split(","))) {
      Worker.builder(client, args[2])
          .topics(args[3])
          .startFrom(StartFrom.valueOf(start.toUpperCase(Locale.ROOT)))
          .work(KafkaExample::work)
          .build()
          .run();
    }
  }
}
