import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** DeadLetters SERVERS: carries out one command per line (see client.py), and answers "ok ..." or "FAIL why". */
public class DeadLetters {
    private static final Duration PATIENCE = Duration.ofSeconds(120);
    private static final Duration POLL = Duration.ofMillis(100);

    private final String servers;
    private final Admin admin;
    private KafkaShareConsumer<String, String> member;
    private final List<ConsumerRecord<String, String>> held = new ArrayList<>();

    private DeadLetters(String servers) {
        this.servers = servers;
        admin = Admin.create(Map.of("bootstrap.servers", servers));
    }

    public static void main(String[] args) throws Exception {
        DeadLetters program = new DeadLetters(args[0]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        System.out.println("ok");
        for (String line; (line = input.readLine()) != null; ) {
            try {
                System.out.println("ok " + program.run(line.split(" ")));
            } catch (Exception problem) {
                problem.printStackTrace();
                System.out.println("FAIL " + line + ": " + problem);
            }
        }
    }

    private String run(String[] words) throws Exception {
        switch (words[0]) {
            case "topic" -> createTopic(words[1], words[2].split(","), settings(words, 3));
            case "configure" -> configure(new ConfigResource(ConfigResource.Type.valueOf(words[1]), words[2]), settings(words, 3));
            case "produce" -> produce(words[1], Integer.parseInt(words[2]), words[3], Arrays.copyOfRange(words, 4, words.length));
            case "join" -> join(words[1], words[2]);
            case "poll" -> await("records", this::poll);
            case "answer" -> answer(words[1]);
            case "work" -> work(words[1], Integer.parseInt(words[2]));
            case "leave" -> member.close();
            case "finish" -> await("a lag of 0", () -> !poll() && hasNoLag(words[1]));
            case "letters" -> {
                return letters(words[1], Integer.parseInt(words[2]));
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private static Map<String, String> settings(String[] words, int from) {
        Map<String, String> settings = new HashMap<>();
        for (int i = from; i < words.length; i++) settings.put(words[i].split("=", 2)[0], words[i].split("=", 2)[1]);
        return settings;
    }

    private static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + PATIENCE.toNanos(); System.nanoTime() < end; Thread.sleep(10)) {
            try {
                if (condition.call()) return;
            } catch (ExecutionException problem) {
                if (!(problem.getCause() instanceof RetriableException)) throw problem;
            }
        }
        throw new IllegalStateException("waited in vain for " + what);
    }

    private void createTopic(String name, String[] leaders, Map<String, String> settings) throws Exception {
        Map<Integer, List<Integer>> replicas = new HashMap<>();
        for (String leader : leaders) replicas.put(replicas.size(), List.of(Integer.valueOf(leader)));
        admin.createTopics(List.of(new NewTopic(name, replicas).configs(settings))).all().get();
        await("the topic", () -> admin.listTopics().names().get().contains(name));
    }

    private void configure(ConfigResource resource, Map<String, String> settings) throws Exception {
        List<AlterConfigOp> changes = new ArrayList<>();
        settings.forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
        admin.incrementalAlterConfigs(Map.of(resource, changes)).all().get();
        await("the settings", () -> {
            var seen = admin.describeConfigs(List.of(resource)).all().get().get(resource);
            return settings.entrySet().stream().allMatch(set -> set.getValue().equals(seen.get(set.getKey()).value()));
        });
    }

    private void produce(String topic, int partition, String codec, String[] sizes) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "compression.type", codec, "linger.ms", 60_000, "batch.size", 500_000);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            List<Future<?>> sent = new ArrayList<>();
            for (String size : sizes) {
                var record = new ProducerRecord<>(topic, partition, 1000L, "key" + size, "v".repeat(Integer.parseInt(size)));
                record.headers().add("own", new byte[1]);
                sent.add(producer.send(record));
            }
            producer.flush();
            for (Future<?> one : sent) one.get();
        }
    }

    private void join(String group, String topic) {
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "group.id", group, "share.acknowledgement.mode", "explicit", "fetch.max.wait.ms", 100);
        member = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        member.subscribe(List.of(topic));
        held.clear();
    }

    private boolean poll() {
        if (held.isEmpty()) member.poll(POLL).forEach(held::add);
        return !held.isEmpty();
    }

    /** Letter i of the plan, which repeats, is for offset i: a accepts, r rejects, l releases. */
    private void answer(String plan) {
        for (var record : held) {
            char letter = plan.charAt((int) (record.offset() % plan.length()));
            member.acknowledge(record, letter == 'a' ? AcknowledgeType.ACCEPT : letter == 'r' ? AcknowledgeType.REJECT : AcknowledgeType.RELEASE);
        }
        held.clear();
        for (var failure : member.commitSync(PATIENCE).values()) if (failure.isPresent()) throw failure.get();
    }

    private void work(String plan, int deliveries) throws Exception {
        while (deliveries > 0) {
            await("records", this::poll);
            deliveries -= held.size();
            answer(plan);
        }
    }

    private boolean hasNoLag(String group) throws Exception {
        var offsets = admin.listShareGroupOffsets(Map.of(group, new ListShareGroupOffsetsSpec())).all().get().get(group);
        return !offsets.isEmpty() && offsets.values().stream().allMatch(one -> one != null && one.lag().equals(Optional.of(0L)));
    }

    /** All of the topic, once it has so many. */
    private String letters(String topic, int count) throws Exception {
        List<String> letters = new ArrayList<>();
        Map<String, Object> config = Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest", "allow.auto.create.topics", false, "fetch.max.wait.ms", 100);
        await("the topic", () -> admin.listTopics().names().get().contains(topic));
        try (var reader = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var partitions = reader.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList();
            reader.assign(partitions);
            await(count + " dead letters", () -> {
                for (var record : reader.poll(POLL)) {
                    StringBuilder text = new StringBuilder(record.partition() + "|" + record.timestamp() + "|" + record.key() + "|" + record.value());
                    for (Header header : record.headers()) text.append('|').append(header.key()).append('=').append(new String(header.value(), UTF_8));
                    letters.add(text.toString());
                }
                return letters.size() >= count && reader.endOffsets(partitions).entrySet().stream().allMatch(end -> reader.position(end.getKey()) == end.getValue());
            });
        }
        return String.join(";", letters);
    }
}
