import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.EnableKafka;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.ConcurrentKafkaListenerContainerFactory;
import org.springframework.kafka.core.DefaultKafkaConsumerFactory;
import org.springframework.kafka.core.DefaultKafkaProducerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.listener.DeadLetterPublishingRecoverer;
import org.springframework.kafka.listener.DefaultAfterRollbackProcessor;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.kafka.transaction.KafkaTransactionManager;
import org.springframework.util.backoff.FixedBackOff;

/** Copies the topic SOURCE to TARGET. The value "poison" fails, and goes to DEAD. */
@EnableKafka
public class Copier {
  private static final String SERVERS = System.getenv("SERVERS");
  private final KafkaTemplate<String, String> template;

  public Copier() {
    var producers =
        new DefaultKafkaProducerFactory<>(
            Map.of("bootstrap.servers", SERVERS), new StringSerializer(), new StringSerializer());
    if (System.getenv("MODE").equals("transactional")) {
      producers.setTransactionIdPrefix(System.getenv("GROUP"));
    }
    template = new KafkaTemplate<>(producers);
  }

  @Bean
  ConcurrentKafkaListenerContainerFactory<String, String> kafkaListenerContainerFactory() {
    var factory = new ConcurrentKafkaListenerContainerFactory<String, String>();
    factory.setConsumerFactory(
        new DefaultKafkaConsumerFactory<>(
            Map.of("bootstrap.servers", SERVERS, "auto.offset.reset", "earliest"),
            new StringDeserializer(),
            new StringDeserializer()));
    var recoverer =
        new DeadLetterPublishingRecoverer(
            template, (record, error) -> new TopicPartition(System.getenv("DEAD"), 0));
    var backOff = new FixedBackOff(0, 2);
    if (template.isTransactional()) {
      factory
          .getContainerProperties()
          .setKafkaAwareTransactionManager(
              new KafkaTransactionManager<>(template.getProducerFactory()));
      factory.setAfterRollbackProcessor(
          new DefaultAfterRollbackProcessor<>(recoverer, backOff, template, true));
    } else {
      factory.setCommonErrorHandler(new DefaultErrorHandler(recoverer, backOff));
    }
    return factory;
  }

  @KafkaListener(topics = "${SOURCE}", groupId = "${GROUP}", concurrency = "2")
  void copy(ConsumerRecord<String, String> record) {
    if (record.value().equals("poison")) {
      throw new IllegalStateException("poison");
    }
    template.send(System.getenv("TARGET"), record.key(), record.value()).join();
  }

  public static void main(String[] args) {
    new AnnotationConfigApplicationContext(Copier.class).registerShutdownHook();
  }
}
