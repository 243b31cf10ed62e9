import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Random;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Topics that are compacted: {@code Tables BOOTSTRAP}, then commands on stdin, one answer per line on stdout.
 *
 * <ul>
 *   <li>{@code fill}: makes a topic for each codec and one with transactions, which nobody compacts yet
 *   <li>{@code due}: lets servers compact the topics from now on
 *   <li>{@code rest}: keeps servers from compacting the topics from now on
 *   <li>{@code more}: the same records to every topic
 *   <li>{@code inventory FILE}: see {@link Inventory}
 * </ul>
 */
public final class Tables {
    private static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    private static final int KEYS = 60;
    private static final int RECORDS = 2000;
    /** Producers whose last record is older than a day are forgotten. */
    private static final long TIME = System.currentTimeMillis() - 3_600_000L;

    private final String bootstrap;

    private Tables(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] args) throws Exception {
        Tables program = new Tables(args[0]);
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in));
        System.out.println("ok");
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            try {
                program.run(line.split(" "));
                System.out.println("ok");
            } catch (Exception | AssertionError e) {
                e.printStackTrace();
                System.out.println("FAIL " + e.toString().replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private void run(String[] words) throws Exception {
        switch (words[0]) {
            case "fill" -> fill();
            case "due" -> compactFrom("0.01");
            case "rest" -> compactFrom("1.0");
            case "more" -> more(Long.parseLong(words[1]));
            case "inventory" -> {
                try (PrintWriter out = new PrintWriter(words[1])) {
                    new Inventory(properties(), out, 1).print();
                }
            }
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
    }

    private Properties properties(Object... pairs) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bootstrap);
        properties.put("default.api.timeout.ms", "120000");
        for (int at = 0; at < pairs.length; at += 2) {
            properties.put((String) pairs[at], pairs[at + 1]);
        }
        return properties;
    }

    private static List<String> topics() {
        List<String> topics = new ArrayList<>(CODECS.stream().map(codec -> "table-" + codec).toList());
        topics.add("table-transactions");
        return topics;
    }

    private void fill() throws Exception {
        List<NewTopic> topics = new ArrayList<>();
        for (String topic : topics()) {
            topics.add(new NewTopic(topic, 1, (short) 1).configs(Map.of("cleanup.policy", "compact", "segment.ms", "2000",
                "min.cleanable.dirty.ratio", "1.0", "delete.retention.ms", topic.endsWith("zstd") ? "86400000" : "0")));
        }
        try (Admin admin = Admin.create(properties())) {
            admin.createTopics(topics).all().get();
            Map<TopicPartition, OffsetSpec> asked = new HashMap<>();
            topics().forEach(topic -> asked.put(new TopicPartition(topic, 0), OffsetSpec.latest()));
            admin.listOffsets(asked).all().get();
        }
        for (String codec : CODECS) {
            produce("table-" + codec, codec, TIME, RECORDS);
        }
        transactions();
    }

    private void compactFrom(String dirtyRatio) throws Exception {
        Map<ConfigResource, Collection<AlterConfigOp>> changes = new HashMap<>();
        for (String topic : topics()) {
            changes.put(new ConfigResource(ConfigResource.Type.TOPIC, topic), List.of(new AlterConfigOp(
                new ConfigEntry("min.cleanable.dirty.ratio", dirtyRatio), AlterConfigOp.OpType.SET)));
        }
        try (Admin admin = Admin.create(properties())) {
            admin.incrementalAlterConfigs(changes).all().get();
        }
    }

    /** Both servers take the same, with the same times. */
    private void more(long time) throws Exception {
        for (String topic : topics()) {
            produce(topic, topic.substring("table-".length()).replace("transactions", "lz4"), time, RECORDS / 4);
        }
    }

    private static ProducerRecord<byte[], byte[]> record(String topic, long time, int number, Random random) {
        byte[] value = number % 17 == 0 ? null : ("value-" + number + "-" + "x".repeat(random.nextInt(200))).getBytes();
        ProducerRecord<byte[], byte[]> record = new ProducerRecord<>(topic, 0, time + 10L * number - random.nextInt(5),
            ("key-" + random.nextInt(KEYS)).getBytes(), value);
        if (number % 3 == 0) {
            record.headers().add("number", Integer.toString(number).getBytes()).add("empty", new byte[0]).add("null", null);
        }
        return record;
    }

    private KafkaProducer<byte[], byte[]> producer(Object... pairs) {
        Properties properties = properties(pairs);
        properties.put("linger.ms", "10000");
        return new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
    }

    /** Batches of thirty records, however slow the machine is. */
    private void produce(String topic, String codec, long time, int count) throws Exception {
        Random random = new Random(topic.hashCode() + count);
        try (KafkaProducer<byte[], byte[]> producer = producer("compression.type", codec)) {
            for (int i = 0; i < count; i++) {
                producer.send(record(topic, time, i, random));
                if (i % 30 == 29) {
                    producer.flush();
                }
            }
        }
    }

    /** Every third is aborted. */
    private void transactions() throws Exception {
        Random random = new Random(7);
        try (KafkaProducer<byte[], byte[]> producer = producer("transactional.id", "tables", "compression.type", "lz4")) {
            producer.initTransactions();
            for (int transaction = 0; transaction < 30; transaction++) {
                producer.beginTransaction();
                for (int i = 0; i < 40; i++) {
                    producer.send(record("table-transactions", TIME, 40 * transaction + i, random));
                }
                producer.flush();
                if (transaction % 3 == 2) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
            }
        }
    }
}
