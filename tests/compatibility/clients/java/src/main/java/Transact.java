import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

/** A transactional producer by Java's kafka-clients. */
public class Transact {
  @SuppressWarnings("removal") // the only way to name a group without a consumer
  public static void main(String[] words) throws InterruptedException {
    Map<String, String> args = new HashMap<>();
    for (String word : words) {
      String[] pair = word.split("=", 2);
      args.put(pair[0], pair[1]);
    }
    String name = args.get("transactional_id");
    String topic = args.get("topic");
    int partitions = Integer.parseInt(args.get("partitions"));

    Map<String, Object> config = new HashMap<>();
    config.put("bootstrap.servers", args.get("bootstrap"));
    config.put("transactional.id", name);
    args.forEach((key, value) -> {
      if (key.startsWith("set.")) {
        config.put(key.substring("set.".length()), value);
      }
    });
    var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    for (long number = 0; ; number++) {
      try {
        producer.beginTransaction();
        for (int partition = 0; partition < partitions; partition++) {
          producer.send(new ProducerRecord<>(topic, partition, name, Long.toString(number)));
        }
        var offsets = Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(number));
        producer.sendOffsetsToTransaction(offsets, new ConsumerGroupMetadata(name));
        producer.commitTransaction();
        Client.emit("transacted", "\"number\":" + number);
      } catch (KafkaException error) {
        Client.emit("error", Client.failure(error));
        producer.abortTransaction();
      }
      Thread.sleep(1000);
    }
  }
}
