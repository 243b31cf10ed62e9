import com.fasterxml.jackson.core.*;
import java.io.*;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.WindowStore;

/** StreamsJobs JOB OUTPUT [SETTING=VALUE]...: streams_jobs.cc on Kafka Streams, with Jackson's streaming parser and binary state. */
public class StreamsJobs {
  /** As input: auction, price or seller, time. */
  record Triple(long a, long b, long c) {
    String json() {
      return "{\"A\":" + a + ",\"B\":" + b + ",\"C\":" + c + "}";
    }
  }

  static final JsonFactory JSON = new JsonFactory();
  static final Serde<Triple> BINARY = Serdes.serdeFrom(
      (topic, row) -> row == null ? null : ByteBuffer.allocate(24).putLong(row.a).putLong(row.b).putLong(row.c).array(),
      (topic, bytes) -> {
        if (bytes == null) return null;
        ByteBuffer buffer = ByteBuffer.wrap(bytes);
        return new Triple(buffer.getLong(), buffer.getLong(), buffer.getLong());
      });

  static Triple parse(String topic, byte[] bytes) {
    long auction = 0, amount = 0, time = 0;
    try (JsonParser parser = JSON.createParser(bytes)) {
      parser.nextToken();
      for (String name; (name = parser.nextFieldName()) != null; ) {
        switch (name) {
          case "auction" -> auction = parser.nextLongValue(0);
          case "price", "seller" -> amount = parser.nextLongValue(0);
          case "ts" -> time = parser.nextLongValue(0);
          default -> parser.nextToken();
        }
      }
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
    return new Triple(auction, amount, time);
  }

  static KStream<String, Triple> read(StreamsBuilder builder, String topic) {
    return builder.stream(topic, Consumed.with(Serdes.String(), Serdes.serdeFrom(BINARY.serializer(), StreamsJobs::parse))
        .withTimestampExtractor((record, previous) -> ((Triple) record.value()).c));
  }

  public static void main(String[] arguments) {
    var builder = new StreamsBuilder();
    var bids = read(builder, "bids");
    Duration window = Duration.ofSeconds(10), grace = Duration.ofSeconds(1);
    KStream<String, Triple> results = switch (arguments[0]) {
      case "filter" -> bids.filter((key, bid) -> bid.b > 9000);
      case "aggregate" -> bids.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(window, grace)).emitStrategy(EmitStrategy.onWindowClose())
          .aggregate(() -> new Triple(0, 0, 0), (key, bid, total) -> new Triple(bid.a, total.b + 1, Math.max(total.c, bid.b)),
              Materialized.<String, Triple, WindowStore<Bytes, byte[]>>with(Serdes.String(), BINARY).withRetention(window.multipliedBy(4)))
          .toStream((key, total) -> key.key());
      default -> bids.join(read(builder, "auctions"), (bid, auction) -> new Triple(bid.a, bid.b, auction.b),
          JoinWindows.ofTimeDifferenceAndGrace(window, grace), StreamJoined.with(Serdes.String(), BINARY, BINARY));
    };
    results.mapValues(Triple::json).to(arguments[1], Produced.with(Serdes.String(), Serdes.String()));
    var settings = new Properties();
    // Otherwise final results wait for the wall clock and a further record.
    settings.put(StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 0L);
    settings.put("producer.batch.size", 262144);
    for (int i = 2; i < arguments.length; i++) settings.put(arguments[i].split("=", 2)[0], arguments[i].split("=", 2)[1]);
    new KafkaStreams(builder.build(), settings).start();
  }
}
