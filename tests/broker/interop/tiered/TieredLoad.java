import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/**
 * TieredLoad SERVERS TOPIC PARTITIONS CORPUS: writes a corpus in transactions and reads it from the beginning. Record n has the key n and
 * goes to partition n % PARTITIONS; aborted records have the key -1. Each command on stdin is answered with "ok ..." or "FAIL why".
 *
 * <ul>
 *   <li>{@code begin END GROUP}: starts to write the records up to END. A new read_committed consumer and a consumer of that share group
 *       start at the first record. Answers when the writer has done a third of its part, and the readers a third of the older records.
 *       They all wait there for
 *   <li>{@code resume}, which answers at once.
 *   <li>{@code finish}: waits until both readers have exactly the committed records.
 * </ul>
 */
public final class TieredLoad {
    private static final int TRANSACTION_RECORDS = 200, ABORT_EVERY = 4;
    private static final Duration POLL = Duration.ofMillis(200), SILENCE_MAX = Duration.ofSeconds(180);

    private final String servers, topic;
    private final int partitions;
    private final String[] corpus;
    private final KafkaProducer<Integer, byte[]> producer;
    private final List<CompletableFuture<String>> running = new ArrayList<>();
    private CompletableFuture<Void> resumed;
    private int written, transactions;

    private TieredLoad(String[] args) throws Exception {
        servers = args[0];
        topic = args[1];
        partitions = Integer.parseInt(args[2]);
        corpus = Files.readString(Path.of(args[3]), StandardCharsets.ISO_8859_1).split("\u001e");
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers, "transactional.id", topic, "transaction.timeout.ms", 600_000),
                new IntegerSerializer(), new ByteArraySerializer());
        producer.initTransactions();
    }

    public static void main(String[] args) throws Exception {
        TieredLoad load = new TieredLoad(args);
        System.out.println("ok");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println("ok " + load.run(line.split(" ")));
            } catch (RuntimeException problem) {
                problem.printStackTrace();
                System.out.println("FAIL " + problem);
            }
        }
        System.exit(0);
    }

    private String run(String[] words) {
        switch (words[0]) {
            case "begin" -> begin(Integer.parseInt(words[1]), words[2]);
            case "resume" -> resumed.complete(null);
            case "finish" -> {
                return String.join("; ", running.stream().map(CompletableFuture::join).toList());
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    /** Where one thread waits for "resume". */
    private final class Pause {
        final CompletableFuture<Void> reached = new CompletableFuture<>();
        final int at;

        Pause(int at) {
            this.at = at;
        }

        void passed(int count) {
            if (count >= at && reached.complete(null)) resumed.join();
        }
    }

    private void begin(int end, String group) {
        running.clear();
        resumed = new CompletableFuture<>();
        Pause writing = new Pause(written + (end - written) / 3), reading = new Pause(written / 3), sharing = new Pause(written / 3);
        start(writing, () -> write(end, writing));
        start(reading, () -> read(end, reading));
        start(sharing, () -> share(end, group, sharing));
        CompletableFuture.allOf(writing.reached, reading.reached, sharing.reached).join();
    }

    private void start(Pause pause, Callable<String> work) {
        CompletableFuture<String> result = new CompletableFuture<>();
        running.add(result);
        new Thread(() -> {
            try {
                result.complete(work.call());
            } catch (Exception problem) {
                result.completeExceptionally(problem);
                pause.reached.completeExceptionally(problem);
            }
        }).start();
    }

    private String write(int end, Pause pause) {
        while (written < end) {
            int until = Math.min(end, written + TRANSACTION_RECORDS);
            boolean aborts = ++transactions % ABORT_EVERY == 0;
            producer.beginTransaction();
            try {
                for (int n = written; n < until; n++)
                    producer.send(new ProducerRecord<>(topic, n % partitions, aborts ? -1 : n, corpus[n].getBytes(StandardCharsets.ISO_8859_1)));
                producer.flush();
                pause.passed(until);
                repeat(aborts ? producer::abortTransaction : producer::commitTransaction);
                if (!aborts) written = until;
            } catch (KafkaException problem) {
                problem.printStackTrace();
                repeat(producer::abortTransaction);  // throws if the problem was fatal
            }
        }
        return written + " records in " + transactions + " transactions";
    }

    /** After a timeout, the producer allows only the same call. */
    private static void repeat(Runnable call) {
        for (long since = System.nanoTime(); ; checkProgress(since, "the end of a transaction")) {
            try {
                call.run();
                return;
            } catch (TimeoutException problem) {
                problem.printStackTrace();
            }
        }
    }

    private String read(int end, Pause pause) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "isolation.level", "read_committed", "auto.offset.reset", "none");
        try (var consumer = new KafkaConsumer<>(config, new IntegerDeserializer(), new ByteArrayDeserializer())) {
            consumer.assign(IntStream.range(0, partitions).mapToObj(index -> new TopicPartition(topic, index)).toList());
            consumer.assignment().forEach(partition -> consumer.seek(partition, 0));
            int[] next = IntStream.range(0, partitions).toArray();
            long since = System.nanoTime();
            for (int count = 0; count < end; checkProgress(since, "read_committed after " + count + " records")) {
                for (ConsumerRecord<Integer, byte[]> record : consumer.poll(POLL)) {
                    if (numberOf(record) != next[record.partition()]) throw wrong(record, "is not record " + next[record.partition()]);
                    next[record.partition()] += partitions;
                    pause.passed(++count);
                    since = System.nanoTime();
                }
                pause.passed(count);
            }
        }
        return "read_committed has each once";
    }

    private String share(int end, String group, Pause pause) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", group);
        BitSet seen = new BitSet();
        int count = 0, redelivered = 0;
        try (var consumer = new KafkaShareConsumer<>(config, new IntegerDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            for (long since = System.nanoTime(); count < end; checkProgress(since, "the share consumer after " + count + " records")) {
                pause.passed(count);
                for (ConsumerRecord<Integer, byte[]> record : consumer.poll(POLL)) {
                    if (seen.get(numberOf(record))) redelivered++;
                    else count++;
                    seen.set(record.key());
                    since = System.nanoTime();
                }
            }
        }
        pause.passed(count);
        return "the share group has all, " + redelivered + " redelivered";
    }

    private int numberOf(ConsumerRecord<Integer, byte[]> record) {
        if (record.key() < 0) throw wrong(record, "was aborted");
        if (!corpus[record.key()].equals(new String(record.value(), StandardCharsets.ISO_8859_1))) throw wrong(record, "has other bytes");
        return record.key();
    }

    private static IllegalStateException wrong(ConsumerRecord<Integer, byte[]> record, String what) {
        return new IllegalStateException("offset " + record.offset() + " of partition " + record.partition() + ", key " + record.key() + ", " + what);
    }

    private static void checkProgress(long since, String what) {
        if (System.nanoTime() - since > SILENCE_MAX.toNanos()) throw new IllegalStateException("no progress: " + what);
    }
}
