import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * RestoreLoad TOPIC PARTITIONS CORPUS: writes a corpus in transactions, remembers the offset and the outcome of each record, and compares
 * a restored cluster with that. Each command on stdin is answered with "ok ..." or "FAIL why".
 *
 * <ul>
 *   <li>{@code connect SERVERS}: starts two transactional producers. Their transactions overlap, so one is open at nearly every offset.
 *   <li>{@code write END}: writes the entries up to END, and ends all transactions.
 *   <li>{@code consume}: the group reads to the end and commits. Answers with its offsets.
 *   <li>{@code restored LAST...}: the log of each partition now ends with that offset.
 *   <li>{@code copied}: the topic now has only the records that the last check has shown.
 *   <li>{@code check}: reads everything with both isolation levels.
 *   <li>{@code lag}: with each isolation level, a new group must reach the end offsets, and then have no lag.
 *   <li>{@code gaps}: fails if the group has not read a record that check has shown.
 * </ul>
 */
public final class RestoreLoad {
    private static final int TRANSACTION_RECORDS = 150, ABORT_EVERY = 3;
    private static final Duration POLL = Duration.ofMillis(200), SILENCE_MAX = Duration.ofSeconds(180);

    private static final class Transaction {
        final Object producer;
        final boolean commits;

        Transaction(Object producer, boolean commits) {
            this.producer = producer;
            this.commits = commits;
        }
    }

    private record Written(int entry, Transaction transaction) {}

    private static final class Log {
        final TreeMap<Long, Written> written = new TreeMap<>();
        final SortedSet<Long> consumed = new TreeSet<>(), shown = new TreeSet<>();
        // The last one of each producer before a restore: its marker may not have been uploaded.
        final List<Transaction> undecided = new ArrayList<>();
    }

    private final String topic;
    private final List<TopicPartition> partitions;
    private final List<Log> logs;
    private final String[] corpus;
    private final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    private String servers;
    private int next, transactions;

    private RestoreLoad(String[] args) throws Exception {
        topic = args[0];
        partitions = IntStream.range(0, Integer.parseInt(args[1])).mapToObj(index -> new TopicPartition(topic, index)).toList();
        logs = partitions.stream().map(partition -> new Log()).toList();
        corpus = Files.readString(Path.of(args[2]), StandardCharsets.ISO_8859_1).split("\u001e");
    }

    public static void main(String[] args) throws Exception {
        RestoreLoad load = new RestoreLoad(args);
        System.out.println("ok");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println("ok " + load.run(line.split(" ")));
            } catch (Exception problem) {
                problem.printStackTrace();
                System.out.println("FAIL " + problem);
            }
        }
        System.exit(0);
    }

    private String run(String[] words) throws Exception {
        switch (words[0]) {
            case "connect" -> connect(words[1]);
            case "write" -> write(Integer.parseInt(words[1]));
            case "consume" -> {
                return consume();
            }
            case "restored" -> IntStream.range(0, logs.size()).forEach(index -> cut(logs.get(index), Long.parseLong(words[index + 1])));
            case "copied" -> logs.forEach(log -> log.written.keySet().retainAll(log.shown));
            case "check" -> {
                return check();
            }
            case "lag" -> lag();
            case "gaps" -> logs.forEach(log -> log.shown.forEach(offset -> require(log.consumed.contains(offset), "the group skipped " + offset)));
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private static void require(boolean condition, String problem) {
        if (!condition) throw new IllegalStateException(problem);
    }

    private byte[] value(int entry) {
        return corpus[entry].getBytes(StandardCharsets.ISO_8859_1);
    }

    private void connect(String to) {
        servers = to;
        producers.forEach(producer -> producer.close(Duration.ZERO));
        producers.clear();
        for (String name : List.of("first", "second")) {
            producers.add(new KafkaProducer<>(Map.of("bootstrap.servers", servers, "transactional.id", topic + "-" + name, "transaction.timeout.ms", 600_000),
                    new ByteArraySerializer(), new ByteArraySerializer()));
            producers.get(producers.size() - 1).initTransactions();
        }
    }

    private void write(int end) throws Exception {
        Transaction[] open = new Transaction[2];
        for (int turn = 0; next < end || open[0] != null || open[1] != null; turn ^= 1) {
            KafkaProducer<byte[], byte[]> producer = producers.get(turn);
            if (open[turn] != null && open[turn].commits) producer.commitTransaction();
            if (open[turn] != null && !open[turn].commits) producer.abortTransaction();
            open[turn] = next < end ? new Transaction(producer, ++transactions % ABORT_EVERY != 0) : null;
            if (open[turn] == null) continue;
            producer.beginTransaction();
            Map<Integer, Future<RecordMetadata>> sent = new HashMap<>();
            for (; next < end && sent.size() < TRANSACTION_RECORDS; next++)
                sent.put(next, producer.send(new ProducerRecord<>(topic, next % logs.size(), null, value(next))));
            producer.flush();
            for (var one : sent.entrySet()) {
                RecordMetadata at = one.getValue().get();
                require(logs.get(at.partition()).written.put(at.offset(), new Written(one.getKey(), open[turn])) == null, "two records at " + at);
            }
        }
    }

    private KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> settings) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", servers, "enable.auto.commit", false, "fetch.max.wait.ms", 50));
        all.putAll(settings);
        return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    /** Until all records that were written have been passed. Each must be the one that was written at its offset. */
    private void read(KafkaConsumer<byte[], byte[]> consumer, Consumer<ConsumerRecord<byte[], byte[]>> take) {
        long lastProgress = System.nanoTime();
        while (!consumer.assignment().containsAll(partitions)
                || partitions.stream().anyMatch(one -> consumer.position(one) <= logs.get(one.partition()).written.lastKey())) {
            for (ConsumerRecord<byte[], byte[]> record : consumer.poll(POLL)) {
                Written written = logs.get(record.partition()).written.get(record.offset());
                require(written != null && Arrays.equals(record.value(), value(written.entry)), "another record at offset " + record.offset());
                take.accept(record);
                lastProgress = System.nanoTime();
            }
            require(System.nanoTime() - lastProgress < SILENCE_MAX.toNanos(), "a consumer gets no records");
        }
    }

    /** Only its very first run may start without offsets. */
    private String consume() {
        String reset = logs.get(0).consumed.isEmpty() ? "earliest" : "none";
        try (var consumer = consumer(Map.of("group.id", "readers", "isolation.level", "read_committed", "auto.offset.reset", reset))) {
            consumer.subscribe(Set.of(topic));
            read(consumer, record -> logs.get(record.partition()).consumed.add(record.offset()));
            consumer.commitSync();
            return String.join(" ", partitions.stream().map(one -> Long.toString(consumer.position(one))).toList());
        }
    }

    private void lag() throws Exception {
        for (String level : List.of("read_uncommitted", "read_committed")) {
            String group = UUID.randomUUID().toString();
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers));
                    var consumer = consumer(Map.of("group.id", group, "isolation.level", level, "auto.offset.reset", "earliest"))) {
                consumer.assign(partitions);
                long began = System.nanoTime();
                while (partitions.stream().anyMatch(one -> consumer.currentLag(one).orElse(-1) != 0)) {
                    consumer.poll(POLL);
                    require(System.nanoTime() - began < SILENCE_MAX.toNanos(), "a consumer does not reach the end with " + level);
                }
                consumer.commitSync();
                var committed = admin.listConsumerGroupOffsets(group).partitionsToOffsetAndMetadata().get();
                for (TopicPartition one : partitions) {
                    long end = admin.listOffsets(Map.of(one, OffsetSpec.latest())).partitionResult(one).get().offset();
                    require(committed.get(one).offset() == end, committed.get(one) + " is not the end " + end + " of " + one);
                }
            }
        }
    }

    private static void cut(Log log, long last) {
        log.written.tailMap(last, false).clear();
        log.consumed.tailSet(last + 1).clear();
        Map<Object, Transaction> latest = new HashMap<>();
        log.written.values().forEach(written -> latest.put(written.transaction.producer, written.transaction));
        log.undecided.addAll(latest.values());
    }

    private String check() {
        int[] counts = new int[2];
        logs.forEach(log -> log.shown.clear());
        for (String level : List.of("read_uncommitted", "read_committed")) {
            try (var consumer = consumer(Map.of("isolation.level", level, "auto.offset.reset", "none"))) {
                consumer.assign(partitions);
                partitions.forEach(one -> consumer.seek(one, 0));
                List<SortedSet<Long>> got = logs.stream().map(log -> level.equals("read_committed") ? log.shown : new TreeSet<Long>()).toList();
                read(consumer, record -> require(got.get(record.partition()).add(record.offset()), "offset " + record.offset() + " came twice"));
                for (int index = 0; index < logs.size() && level.equals("read_uncommitted"); index++)
                    require(got.get(index).equals(logs.get(index).written.keySet()), "records of partition " + index + " are missing");
            }
        }
        for (Log log : logs)
            log.written.forEach((offset, written) -> {
                boolean isShown = log.shown.contains(offset), commits = written.transaction.commits;
                require(!isShown || commits, "the aborted record at offset " + offset + " is shown");
                require(isShown || !commits || log.undecided.contains(written.transaction), "the committed record at offset " + offset + " is hidden");
                if (!isShown) counts[commits ? 1 : 0]++;
            });
        return String.format("%d records are at their offsets; read_committed hides %d aborted ones, and %d whose marker was not uploaded",
                logs.stream().mapToInt(log -> log.written.size()).sum(), counts[0], counts[1]);
    }
}
