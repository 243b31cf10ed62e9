import static java.time.Duration.ofMillis;

import java.io.*;
import java.util.*;
import java.util.function.Function;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.state.*;

/** The topologies of src/streams/driver/test_scenarios.h on Apache's TopologyTestDriver. The argument is state.dir. */
public class Scenarios {
  static final ValueJoiner<String, String, String> PAIR = (a, b) -> a + "+" + b;
  static final Function<String, String> REFERENCE = value -> value.startsWith("z") ? null : value.substring(0, 1);

  /** Keeps records a millisecond longer than a join allows. Otherwise Kafka Streams misses a partner at the very end of the window. */
  record JoinStore(String name, JoinWindows windows) implements WindowBytesStoreSupplier {
    private WindowBytesStoreSupplier longer() {
      return Stores.persistentWindowStore(name, ofMillis(retentionPeriod() + 1), ofMillis(windowSize()), true);
    }

    public WindowStore<Bytes, byte[]> get() { return longer().get(); }
    public String metricsScope() { return longer().metricsScope(); }
    public long segmentIntervalMs() { return longer().segmentIntervalMs(); }
    public long windowSize() { return windows.size(); }
    public boolean retainDuplicates() { return true; }
    public long retentionPeriod() { return windows.size() + windows.gracePeriodMs(); }
  }

  record Scenario(String name, String variant, long first, long second, long grace) {
    KStream<String, String> aggregate(StreamsBuilder builder) {
      KGroupedStream<String, String> grouped = builder.<String, String>stream("left").groupByKey();
      Reducer<String> concatenate = (a, b) -> a + "." + b;
      if (name.equals("reduce")) return grouped.reduce(concatenate).filter((key, all) -> all.charAt(all.length() - 1) < '5').toStream();
      EmitStrategy emit = variant.equals("final") ? EmitStrategy.onWindowClose() : EmitStrategy.onWindowUpdate();
      var size = ofMillis(first);
      var late = ofMillis(grace);
      // With its default retention, Kafka Streams loses the final result of a window that expires as it closes.
      Materialized<String, String, WindowStore<Bytes, byte[]>> store = Materialized.as("results");
      if (variant.equals("final")) store.withRetention(ofMillis(10_000));
      // It also needs a millisecond more to find a session that ends exactly one gap ago.
      var sessions = Materialized.<String, String, SessionStore<Bytes, byte[]>>as("sessions").withRetention(ofMillis(first + grace + 1));
      KTable<Windowed<String>, String> table = switch (name) {
        case "session" -> grouped.windowedBy(SessionWindows.ofInactivityGapAndGrace(size, late)).emitStrategy(emit).reduce(concatenate, sessions);
        case "sliding" -> grouped.windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(size, late)).emitStrategy(emit).reduce(concatenate, store);
        default -> grouped.windowedBy(TimeWindows.ofSizeAndGrace(size, late).advanceBy(ofMillis(second))).emitStrategy(emit).reduce(concatenate, store);
      };
      return table.toStream((key, value) -> key.key() + "@" + key.window().start() + "/" + key.window().end());
    }

    @SuppressWarnings("deprecation")
    KStream<String, String> join(StreamsBuilder builder) {
      boolean inner = variant.equals("inner"), outer = variant.equals("outer");
      KStream<String, String> left = builder.stream("left");
      if (name.equals("global")) {
        GlobalKTable<String, String> global = builder.globalTable("right");
        KeyValueMapper<String, String, String> key = (unused, value) -> value == null ? null : REFERENCE.apply(value);
        return inner ? left.join(global, key, PAIR) : left.leftJoin(global, key, PAIR);
      }
      KStream<String, String> right = builder.stream("right");
      if (name.equals("streams") || name.equals("eager")) {
        JoinWindows windows = (name.equals("eager") ? JoinWindows.of(ofMillis(first)).grace(ofMillis(grace))
            : JoinWindows.ofTimeDifferenceAndGrace(ofMillis(first), ofMillis(grace))).after(ofMillis(second));
        StreamJoined<String, String, String> stores = StreamJoined.with(new JoinStore("lefts", windows), new JoinStore("rights", windows));
        return inner ? left.join(right, PAIR, windows, stores) : outer ? left.outerJoin(right, PAIR, windows, stores) : left.leftJoin(right, PAIR, windows, stores);
      }
      KTable<String, String> table = right.toTable();
      if (name.equals("lookup")) return inner ? left.join(table, PAIR) : left.leftJoin(table, PAIR);
      KTable<String, String> rows = left.toTable();
      if (name.equals("foreign")) return (inner ? rows.join(table, REFERENCE, PAIR) : rows.leftJoin(table, REFERENCE, PAIR)).toStream();
      KTable<String, String> joined = inner ? rows.join(table, PAIR) : outer ? rows.outerJoin(table, PAIR) : rows.leftJoin(table, PAIR);
      if (name.equals("tables")) return joined.toStream();
      return joined.groupBy((key, value) -> KeyValue.pair(REFERENCE.apply(value), value)).count().mapValues(count -> "" + count).toStream();
    }
  }

  static String nullable(String text) {
    return text.equals("null") ? null : text;
  }

  public static void main(String[] arguments) throws IOException {
    Properties settings = new Properties();
    // The last two remove the wall clock from the emission of final and unmatched results.
    settings.putAll(Map.of("state.dir", arguments[0], "statestore.cache.max.bytes", 0,
        "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
        StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_WINDOWED_AGGREGATION, 0L,
        StreamsConfig.InternalConfig.EMIT_INTERVAL_MS_KSTREAMS_OUTER_JOIN_SPURIOUS_RESULTS_FIX, 0L));
    TopologyTestDriver driver = null;
    for (String line : new BufferedReader(new InputStreamReader(System.in)).lines().toList()) {
      System.out.println(line);
      String[] words = line.split(" ");
      if (words[0].equals("case")) {
        if (driver != null) driver.close();
        var scenario = new Scenario(words[1], words[2], Long.parseLong(words[3]), Long.parseLong(words[4]), Long.parseLong(words[5]));
        var builder = new StreamsBuilder();
        (Set.of("updates", "final").contains(words[2]) ? scenario.aggregate(builder) : scenario.join(builder)).to("out");
        driver = new TopologyTestDriver(builder.build(), settings);
        continue;
      }
      driver.createInputTopic(words[0], new StringSerializer(), new StringSerializer())
          .pipeInput(nullable(words[1]), nullable(words[2]), Long.parseLong(words[3]));
      for (var result : driver.createOutputTopic("out", new StringDeserializer(), new StringDeserializer()).readRecordsToList())
        System.out.println("> " + result.key() + " " + result.value() + " " + result.timestamp());
    }
    driver.close();
  }
}
