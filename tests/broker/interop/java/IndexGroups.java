import java.io.BufferedReader;
import java.io.FileReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * One producer writes the package index while groups read it: {@code IndexGroups CLIENT_CONFIG TOPIC CORPUS}, then one command per line
 * on stdin, one answer per line on stdout ({@code ok ...} or {@code FAIL why}).
 *
 * <ul>
 *   <li>{@code send N}: lets the producer send N more records; {@code acknowledged N}: waits for N in all, and answers with the count
 *   <li>{@code join GROUP PROTOCOL}: a consumer that reads from the first offset
 *   <li>{@code hold GROUP N}: it pauses once it has N records; {@code read GROUP N}: waits until it has them, and answers with the count
 *   <li>{@code check}: every group has each record at the offset of its acknowledgement, and all groups have read the same
 * </ul>
 */
public final class IndexGroups {
    private static final Duration PATIENCE = Duration.ofSeconds(180);
    private static final String NUMBER = "number";

    private record Position(int partition, long offset) { }

    private record Entry(byte[] key, byte[] value) { }

    private final Properties config = new Properties();
    private final String topic;
    private final List<Entry> entries;
    private final Semaphore permits = new Semaphore(0);
    private final Map<Position, Integer> acknowledged = new ConcurrentHashMap<>();
    private final Map<String, Reader> readers = new LinkedHashMap<>();
    private volatile Throwable failure;

    private IndexGroups(String configPath, String topic, String corpus) throws Exception {
        try (FileReader file = new FileReader(configPath)) {
            config.load(file);
        }
        this.topic = topic;
        entries = Arrays.stream(Files.readString(Path.of(corpus), StandardCharsets.ISO_8859_1).split("\u001e"))
            .map(text -> text.split("\u001f", 2))
            .map(pair -> new Entry(pair[0].getBytes(StandardCharsets.ISO_8859_1), pair[1].getBytes(StandardCharsets.ISO_8859_1)))
            .toList();
        start(this::produce);
    }

    public static void main(String[] args) throws Exception {
        IndexGroups groups = new IndexGroups(args[0], args[1], args[2]);
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        System.out.println("ok");
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            try {
                System.out.println("ok " + groups.run(line.split(" ")));
            } catch (Exception | AssertionError e) {
                System.out.println("FAIL " + e.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private Object run(String[] words) throws Exception {
        switch (words[0]) {
            case "send" -> permits.release(Integer.parseInt(words[1]));
            case "acknowledged" -> {
                await(words[1] + " acknowledgements", () -> acknowledged.size() >= Integer.parseInt(words[1]));
                return acknowledged.size();
            }
            case "join" -> {
                Reader reader = readers.computeIfAbsent(words[1], name -> new Reader());
                start(() -> reader.consume(words[1], words[2]));
            }
            case "hold" -> readers.computeIfAbsent(words[1], name -> new Reader()).limit = Integer.parseInt(words[2]);
            case "read" -> {
                Map<Position, Integer> seen = readers.get(words[1]).seen;
                await(words[2] + " records for " + words[1], () -> seen.size() >= Integer.parseInt(words[2]));
                return seen.size();
            }
            case "check" -> {
                return check();
            }
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
        return "";
    }

    private void start(Runnable work) {
        Thread thread = new Thread(work);
        thread.setUncaughtExceptionHandler((ended, problem) -> failure = problem);
        thread.start();
    }

    private void await(String what, BooleanSupplier condition) throws InterruptedException {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (failure == null && !condition.getAsBoolean()) {
            if (System.nanoTime() > deadline) {
                throw new AssertionError("still waiting for " + what);
            }
            Thread.sleep(5);
        }
        if (failure != null) {
            throw new AssertionError(failure);
        }
    }

    private Map<String, Object> settings(Map<String, Object> own) {
        Map<String, Object> all = new HashMap<>(own);
        config.forEach((key, value) -> all.put((String) key, value));
        return all;
    }

    private void produce() {
        Map<String, Object> own = Map.of("acks", "all", "enable.idempotence", true, "delivery.timeout.ms", (int) PATIENCE.toMillis());
        try (var producer = new KafkaProducer<>(settings(own), new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int next = 0; next < entries.size(); ++next) {
                permits.acquireUninterruptibly();
                int number = next;
                var record = new ProducerRecord<>(topic, entries.get(number).key, entries.get(number).value);
                record.headers().add(NUMBER, Integer.toString(number).getBytes(StandardCharsets.US_ASCII));
                producer.send(record, (where, problem) -> {
                    if (problem != null) {
                        failure = problem;
                    } else if (acknowledged.put(new Position(where.partition(), where.offset()), number) != null) {
                        failure = new AssertionError(where + " was acknowledged twice");
                    }
                });
            }
        }
    }

    /** A batch whose acknowledgement was lost may be in the log twice, if the producer has begun a new epoch with it. */
    private String check() throws InterruptedException {
        await("all acknowledgements", () -> acknowledged.size() == entries.size());
        Map<Position, Integer> first = null;
        for (var named : readers.entrySet()) {
            Map<Position, Integer> seen = named.getValue().seen;
            await("all records for " + named.getKey(), () -> seen.size() >= entries.size() && seen.keySet().containsAll(acknowledged.keySet()));
            if (!seen.entrySet().containsAll(acknowledged.entrySet())) {
                throw new AssertionError(named.getKey() + " has another record at an acknowledged offset");
            }
            if (first != null && !first.equals(seen)) {
                throw new AssertionError(named.getKey() + " has not read the same as the first group");
            }
            first = seen;
        }
        return readers.size() + " groups read the same " + entries.size() + " records and " + (first.size() - entries.size()) + " repeated ones";
    }

    private final class Reader {
        final Map<Position, Integer> seen = new ConcurrentHashMap<>();
        volatile int limit = Integer.MAX_VALUE;

        void consume(String group, String protocol) {
            Map<String, Object> own = Map.of("group.id", group, "group.protocol", protocol, "auto.offset.reset", "earliest",
                "auto.commit.interval.ms", 200, "max.partition.fetch.bytes", 256 << 10);
            try (var consumer = new KafkaConsumer<>(settings(own), new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(topic));
                while (true) {
                    if (seen.size() >= limit) {
                        consumer.pause(consumer.assignment());
                    } else {
                        consumer.resume(consumer.paused());
                    }
                    consumer.poll(Duration.ofMillis(100)).forEach(this::note);
                }
            }
        }

        private void note(ConsumerRecord<byte[], byte[]> record) {
            int number = Integer.parseInt(new String(record.headers().lastHeader(NUMBER).value(), StandardCharsets.US_ASCII));
            Position position = new Position(record.partition(), record.offset());
            if (!Arrays.equals(record.key(), entries.get(number).key) || !Arrays.equals(record.value(), entries.get(number).value)) {
                throw new AssertionError("the record at " + position + " differs from the index");
            }
            Integer earlier = seen.put(position, number);
            if (earlier != null && earlier != number) {
                throw new AssertionError("the record at " + position + " has changed since it was read");
            }
        }
    }
}
