import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * {@code IndexQueue BOOTSTRAP INDEX_FILE TOPIC GROUP [DEAD_LETTER_TOPIC]}: writes the package index to a topic of three partitions, and
 * consumes it in a share group that rejects every 20th record. Then one command per line, answered with {@code ok ...} or {@code FAIL why}:
 *
 * <ul>
 *   <li>{@code slowly PERCENT}: the consumer goes on slowly, up to this part of the index
 *   <li>{@code catch-up}: it reaches that part, and each confirmed rejection has a dead letter
 *   <li>{@code reread}: the topic holds exactly the index
 *   <li>{@code without-copy}: lists PARTITION:OFFSET of the records whose dead letters have only headers
 *   <li>{@code finish}: the group has nothing left, each record was delivered, and each rejected one has a dead letter
 * </ul>
 *
 * Entry N of the index is at offset N / 3 of partition N % 3.
 */
public final class IndexQueue {
    private static final int PARTITIONS = 3;
    private static final int REJECT_EVERY = 20;
    private static final int DELIVERY_LIMIT = 5;
    private static final Duration PATIENCE = Duration.ofSeconds(240);
    private static final Duration POLL = Duration.ofMillis(200);

    private record Entry(String key, String value) {}

    private final String bootstrap;
    private final String topic;
    private final String group;
    private final List<Entry> index = new ArrayList<>();
    private final Set<Integer> delivered = ConcurrentHashMap.newKeySet();
    private final Set<Integer> confirmed = ConcurrentHashMap.newKeySet();
    private final Set<Integer> deadLetters = new HashSet<>();
    private final List<String> withoutCopy = new ArrayList<>();
    private final KafkaConsumer<String, String> deadLetterReader;
    private int duplicates;
    private volatile int limit;
    private volatile boolean slow;
    private volatile Throwable failure;

    private IndexQueue(String[] args) throws Exception {
        bootstrap = args[0];
        topic = args[2];
        group = args[3];
        for (String record : Files.readString(Path.of(args[1]), StandardCharsets.ISO_8859_1).split("\u001e")) {
            String[] fields = record.split("\u001f", 2);
            index.add(new Entry(fields[0], fields[1]));
        }
        deadLetterReader = args.length > 4 ? reader(args[4]) : null;
    }

    public static void main(String[] args) throws Exception {
        IndexQueue queue = new IndexQueue(args);
        queue.produce();
        new Thread(queue::consume).start();
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        System.out.println("ok");
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            try {
                System.out.println("ok " + queue.run(line.split(" ")));
            } catch (Exception | AssertionError e) {
                System.out.println("FAIL " + e.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private String run(String[] words) throws Exception {
        return switch (words[0]) {
            case "slowly" -> slowly(Integer.parseInt(words[1]));
            case "catch-up" -> catchUp();
            case "reread" -> reread();
            case "without-copy" -> String.join(" ", withoutCopy);
            case "finish" -> finish();
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        };
    }

    private static boolean isRejected(int number) {
        return number % REJECT_EVERY == 0;
    }

    private static int numberAt(int partition, long offset) {
        return (int) offset * PARTITIONS + partition;
    }

    private void checkContent(int number, ConsumerRecord<String, String> record) {
        if (number >= index.size() || !index.get(number).equals(new Entry(record.key(), record.value()))) {
            throw new AssertionError(record.topic() + "-" + record.partition() + " offset " + record.offset() + " is not entry " + number
                + " but " + record);
        }
    }

    private KafkaConsumer<String, String> reader(String name) {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest", "max.poll.records", 5000,
            "default.api.timeout.ms", (int) PATIENCE.toMillis());
        var reader = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        reader.assign(IntStream.range(0, PARTITIONS).mapToObj(partition -> new TopicPartition(name, partition)).toList());
        return reader;
    }

    private void produce() throws Exception {
        // One request in flight: a later batch must not overtake a first one that came before the partition had a leader.
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "compression.type", "lz4", "max.in.flight.requests.per.connection", 1,
            "max.block.ms", PATIENCE.toMillis(), "delivery.timeout.ms", (int) PATIENCE.toMillis(), "batch.size", 65536);
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (Entry entry : index) {
                sent.add(producer.send(new ProducerRecord<>(topic, sent.size() % PARTITIONS, entry.key, entry.value)));
            }
        }
        for (Future<RecordMetadata> one : sent) one.get();
    }

    private void consume() {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "group.id", group, "share.acknowledgement.mode", "explicit",
            "share.acquire.mode", "record_limit", "max.poll.records", 50, "max.poll.interval.ms", Integer.MAX_VALUE, "fetch.max.wait.ms", 50);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                while (limit < index.size() && delivered.size() >= limit) Thread.sleep(POLL.toMillis());
                Map<TopicPartition, List<Integer>> acknowledged = new HashMap<>();
                for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
                    int number = numberAt(record.partition(), record.offset());
                    checkContent(number, record);
                    if (confirmed.contains(number)) throw new AssertionError("entry " + number + " was delivered after its confirmed acknowledgement");
                    delivered.add(number);
                    consumer.acknowledge(record, isRejected(number) ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
                    acknowledged.computeIfAbsent(new TopicPartition(topic, record.partition()), any -> new ArrayList<>()).add(number);
                }
                consumer.commitSync(PATIENCE).forEach((partition, problem) -> {
                    if (problem.isEmpty()) confirmed.addAll(acknowledged.getOrDefault(partition.topicPartition(), List.of()));
                });
                if (slow) Thread.sleep(POLL.toMillis());
            }
        } catch (Throwable problem) {
            failure = problem;
        }
    }

    private void await(BooleanSupplier isDone, Supplier<String> otherwise) throws Exception {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (true) {
            if (failure != null) throw new AssertionError("the share consumer failed: " + failure);
            if (isDone.getAsBoolean()) return;
            if (System.nanoTime() > deadline) throw new AssertionError(otherwise.get());
            Thread.sleep(20);
        }
    }

    private String slowly(int percent) {
        slow = true;
        limit = index.size() * percent / 100;
        return "";
    }

    private String catchUp() throws Exception {
        slow = false;
        await(() -> delivered.size() >= limit, () -> "only " + delivered.size() + " of " + limit + " records were delivered");
        return delivered.size() + " records delivered, " + awaitDeadLetters(confirmed.stream().filter(IndexQueue::isRejected).toList());
    }

    private static String header(ConsumerRecord<String, String> record, String name) {
        return new String(record.headers().lastHeader("__dlq.errors." + name).value(), StandardCharsets.UTF_8);
    }

    private void readDeadLetters() {
        for (ConsumerRecord<String, String> letter : deadLetterReader.poll(POLL)) {
            int number = numberAt(Integer.parseInt(header(letter, "partition")), Long.parseLong(header(letter, "offset")));
            if (letter.key() == null && letter.value() == null) {
                withoutCopy.add(header(letter, "partition") + ":" + header(letter, "offset"));
            } else {
                checkContent(number, letter);
            }
            if (!header(letter, "topic").equals(topic) || !header(letter, "group").equals(group)
                || !isRejected(number) && Integer.parseInt(header(letter, "delivery.count")) < DELIVERY_LIMIT) {
                throw new AssertionError("entry " + number + " has an unexpected dead letter: " + letter.headers());
            }
            if (!deadLetters.add(number)) ++duplicates;
        }
    }

    private String awaitDeadLetters(List<Integer> rejected) throws Exception {
        if (deadLetterReader == null) return rejected.size() + " rejected";
        Set<Integer> missing = new TreeSet<>(rejected);
        await(() -> {
            readDeadLetters();
            missing.removeAll(deadLetters);
            return missing.isEmpty();
        }, () -> missing.size() + " rejected entries have no dead letter: " + missing.stream().limit(20).toList());
        return rejected.size() + " rejected, " + deadLetters.size() + " dead letters and " + duplicates + " duplicates";
    }

    private String reread() throws Exception {
        Set<Integer> read = new HashSet<>();
        try (var reader = reader(topic)) {
            long size = reader.endOffsets(reader.assignment()).values().stream().mapToLong(Long::longValue).sum();
            if (size != index.size()) throw new AssertionError(topic + " has " + size + " records instead of " + index.size());
            await(() -> {
                for (ConsumerRecord<String, String> record : reader.poll(POLL)) {
                    int number = numberAt(record.partition(), record.offset());
                    checkContent(number, record);
                    read.add(number);
                }
                return read.size() == index.size();
            }, () -> "only " + read.size() + " records of " + topic + " can be read");
        }
        return read.size() + " packages read";
    }

    /** The group's lag, which is the whole index while it is unknown. */
    private long lag(Admin admin) {
        try {
            var partitions = admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).partitionsToOffsetInfo(group).get();
            return partitions.size() < PARTITIONS ? index.size() : partitions.values().stream().mapToLong(info -> info.lag().orElseThrow()).sum();
        } catch (Exception problem) {
            return index.size();
        }
    }

    private String finish() throws Exception {
        limit = index.size();
        catchUp();
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            await(() -> lag(admin) == 0, () -> group + " has a lag of " + lag(admin));
        }
        return delivered.size() + " records delivered, " + awaitDeadLetters(delivered.stream().filter(IndexQueue::isRejected).toList());
    }
}
