import java.io.FileReader;
import java.io.IOException;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.serialization.LongDeserializer;
import org.apache.kafka.common.serialization.LongSerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Creates clients whose timeouts are shorter than most faults, so that they retry elsewhere. */
final class Clients {
  private final Properties common = new Properties();

  Clients(String path) throws IOException {
    try (var file = new FileReader(path)) {
      common.load(file);
    }
    common.put("request.timeout.ms", 5000);
    common.put("socket.connection.setup.timeout.ms", 4000);
    common.put("retry.backoff.ms", 250);
    common.put("reconnect.backoff.ms", 250);
    common.put("reconnect.backoff.max.ms", 1000);
    common.put("metadata.max.age.ms", 10_000);
    common.put("enable.auto.commit", false);
    common.put("enable.metrics.push", false);
    common.put("metric.reporters", "");
  }

  KafkaConsumer<String, Long> consumer(Map<String, ?> settings) {
    return new KafkaConsumer<>(with(settings), new StringDeserializer(), new LongDeserializer());
  }

  KafkaProducer<String, Long> producer(Map<String, ?> settings) {
    return new KafkaProducer<>(with(settings), new StringSerializer(), new LongSerializer());
  }

  private Properties with(Map<String, ?> settings) {
    var all = new Properties();
    all.putAll(common);
    all.putAll(settings);
    return all;
  }
}
