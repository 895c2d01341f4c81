import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * Runs consumers for ../test_deploys.py. Arguments: BOOTSTRAP PROTOCOL. Each input line is a name,
 * and starts or stops that consumer. Each assignment prints "NAME PARTITION...". The name is also
 * the rack.
 */
public class Consumers {
  static final Map<String, Boolean> running = new ConcurrentHashMap<>();

  static void consume(String[] arguments, String name) {
    var settings = new Properties();
    settings.putAll(
        Map.of(
            "bootstrap.servers",
            arguments[0],
            "group.protocol",
            arguments[1],
            "group.id",
            "g",
            "client.rack",
            name));
    if (arguments[1].equals("classic")) {
      settings.put("heartbeat.interval.ms", "500");
    }
    var text = new StringDeserializer();
    try (var consumer = new KafkaConsumer<>(settings, text, text)) {
      consumer.subscribe(
          List.of("jobs"),
          new ConsumerRebalanceListener() {
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}

            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
              var line = new StringBuilder(name);
              partitions.forEach(one -> line.append(' ').append(one.partition()));
              System.out.println(line);
            }
          });
      while (running.containsKey(name)) {
        consumer.poll(Duration.ofMillis(200));
      }
    }
  }

  public static void main(String[] arguments) {
    new Scanner(System.in)
        .forEachRemaining(name -> {
          if (running.remove(name) == null) {
            running.put(name, true);
            new Thread(() -> consume(arguments, name)).start();
          }
        });
    System.exit(0);
  }
}
