import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/** Counts words with Kafka Streams. The arguments are two topics, and settings as name=value. */
public class WordCount {
  public static void main(String[] words) {
    Properties settings = new Properties();
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    for (String word : List.of(words).subList(2, words.length)) {
      settings.put(word.split("=", 2)[0], word.split("=", 2)[1]);
    }
    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(words[0])
        .flatMapValues(line -> List.of(line.split(" ")))
        .groupBy((key, word) -> word)
        .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
        .toStream()
        .mapValues(count -> count.toString())
        .to(words[1]);
    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setStateListener((state, before) ->
        System.out.println(
            state
                + " with "
                + streams.metadataForLocalThreads().stream()
                    .mapToInt(t -> t.activeTasks().size())
                    .sum()
                + " tasks"));
    streams.start();
  }
}
