import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A consumer whose listener commits all partitions that it has ever had. The arguments are the
 * servers, a group, and a topic with two partitions.
 */
public class CommitAll implements ConsumerRebalanceListener {
  final Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
  final KafkaConsumer<String, String> consumer;

  CommitAll(String[] words) {
    consumer =
        new KafkaConsumer<>(
            Map.of(
                "bootstrap.servers",
                words[0],
                "group.id",
                words[1],
                "group.protocol",
                "consumer",
                "enable.auto.commit",
                false),
            new StringDeserializer(),
            new StringDeserializer());
    consumer.subscribe(List.of(words[2]), this);
  }

  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {}

  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    consumer.commitSync(offsets);
  }

  boolean has(int count) {
    consumer.poll(Duration.ofMillis(50));
    return consumer.assignment().size() == count;
  }

  void advance(long offset) {
    consumer.assignment().forEach(at -> offsets.put(at, new OffsetAndMetadata(offset)));
  }

  public static void main(String[] words) {
    CommitAll first = new CommitAll(words);
    while (!first.has(2)) {}
    first.advance(10);
    CommitAll second = new CommitAll(words);
    while (!(first.has(1) & second.has(1))) {}
    TopicPartition kept = first.consumer.assignment().iterator().next();
    TopicPartition given = second.consumer.assignment().iterator().next();
    second.advance(20);
    second.consumer.commitSync(second.offsets);
    first.advance(30);
    first.consumer.close(); // The listener commits 30, and 10 for the other's partition.
    var stored = second.consumer.committed(first.offsets.keySet());
    System.out.println(stored.get(kept).offset() + " " + stored.get(given).offset());
    second.consumer.close();
  }
}
