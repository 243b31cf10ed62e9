import java.util.concurrent.CompletableFuture;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Repartitioned;

/** Concatenates the values of each key, so a record that reaches the store twice gives a wrong value. */
class StreamsApplication extends Application {
  @Override
  void run() throws Exception {
    var builder = new StreamsBuilder();
    builder.stream(FEED, Consumed.with(Serdes.String(), Serdes.String()))
        .repartition(Repartitioned.with(Serdes.String(), Serdes.String()).withNumberOfPartitions(3)) // the store keeps its partitions when the feed gets more
        .groupByKey().reduce(String::concat).toStream().to(name);
    var failure = new CompletableFuture<Void>();
    try (var streams = new KafkaStreams(builder.build(), settings("application.id", name, "processing.guarantee", "exactly_once_v2"))) {
      streams.setStateListener((state, former) -> {
        if (state == KafkaStreams.State.RUNNING) report("assigned", "");
      });
      streams.setUncaughtExceptionHandler(error -> {
        failure.completeExceptionally(error);
        return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
      });
      streams.start();
      failure.get();
    }
  }
}
