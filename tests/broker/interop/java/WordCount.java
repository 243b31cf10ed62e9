import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Produced;

/**
 * Kafka Streams counts words, exactly once: {@code WordCount BOOTSTRAP STATE_DIRECTORY INPUT OUTPUT PROTOCOL}. It runs until SIGTERM, and
 * ends with status 1 when Streams gives up.
 */
public final class WordCount {
    private WordCount() {
    }

    public static void main(String[] args) throws Exception {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", args[0]);
        properties.put("application.id", "word-count");
        properties.put("state.dir", args[1]);
        properties.put("processing.guarantee", "exactly_once_v2");
        properties.put("auto.offset.reset", "earliest");
        // Much is under way whenever somebody dies.
        properties.put("commit.interval.ms", "1000");
        properties.put("group.protocol", args[4]);
        // Who was killed is missed after ten seconds, not after 45. For a streams group, the brokers set this.
        if (args[4].equals("classic")) {
            properties.put("session.timeout.ms", "10000");
        }

        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> texts = builder.stream(args[2], Consumed.with(Serdes.String(), Serdes.String()));
        texts.flatMapValues(WordCount::words)
            .groupBy((key, word) -> word, Grouped.with(Serdes.String(), Serdes.String()))
            .count()
            .toStream()
            .mapValues(count -> Long.toString(count))
            .to(args[3], Produced.with(Serdes.String(), Serdes.String()));

        KafkaStreams streams = new KafkaStreams(builder.build(), properties);
        streams.setStateListener((now, before) -> {
            System.out.println(now);
            if (now == KafkaStreams.State.ERROR) {
                Runtime.getRuntime().halt(1);
            }
        });
        Runtime.getRuntime().addShutdownHook(new Thread(() -> streams.close(Duration.ofSeconds(60))));
        streams.start();
    }

    private static List<String> words(String text) {
        return Arrays.stream(text.split("[^A-Za-z0-9]+")).filter(word -> !word.isEmpty()).toList();
    }
}
