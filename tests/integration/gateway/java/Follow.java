import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Three consumers with auto-commit for each protocol, in the groups PREFIX-PROTOCOL. They print
 * each record's place. The arguments are the servers, the prefix and a topic.
 */
public class Follow {
  static void consume(String[] words, String protocol) {
    String group = words[1] + "-" + protocol;
    var consumer =
        new KafkaConsumer<>(
            Map.of(
                "bootstrap.servers",
                words[0],
                "group.id",
                group,
                "group.protocol",
                protocol,
                "auto.offset.reset",
                "earliest",
                "auto.commit.interval.ms",
                100),
            new StringDeserializer(),
            new StringDeserializer());
    consumer.subscribe(List.of(words[2]));
    while (true) {
      for (var record : consumer.poll(Duration.ofMillis(100))) {
        System.out.println("read " + group + " " + record.partition() + " " + record.offset());
      }
    }
  }

  public static void main(String[] words) {
    for (String protocol : List.of("classic", "consumer")) {
      for (int i = 0; i < 3; i++) {
        new Thread(() -> consume(words, protocol)).start();
      }
    }
  }
}
