import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Consumer groups of both protocols that go on from server to server: each finds the offsets that it committed at the
 * server before. Two consumers stay alive all the time and must keep their place in their groups.
 */
final class Groups {
    private static final String TOPIC = "group-input";
    private static final int PARTITIONS = 3;
    private static final int RECORDS = 120; // written in each generation
    private static final int READ = 50; // by each group in each generation: some always stay
    private static final List<String> PROTOCOLS = List.of("classic", "consumer");
    private static final Duration PATIENCE = Duration.ofSeconds(120);

    private final Properties properties;
    private final Map<String, Map<TopicPartition, Long>> committed = new HashMap<>();
    private final Map<String, Member> living = new TreeMap<>();

    Groups(Properties properties) {
        this.properties = properties;
    }

    /** A consumer, and the offsets that it must begin at. */
    private final class Member implements ConsumerRebalanceListener, AutoCloseable {
        private final String group;
        private final KafkaConsumer<byte[], byte[]> consumer;
        private String problem;
        private int lost;
        private String place;

        Member(String group, String protocol, String instance) {
            this.group = group;
            Properties own = new Properties();
            own.putAll(properties);
            own.put("group.id", group);
            own.put("group.protocol", protocol);
            own.put("auto.offset.reset", "earliest");
            own.put("enable.auto.commit", "false");
            own.put("max.poll.records", "10");
            if (protocol.equals("classic")) {
                own.put("session.timeout.ms", "1800000");
            }
            if (instance != null) {
                own.put("group.instance.id", instance);
            }
            consumer = new KafkaConsumer<>(own, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.subscribe(List.of(TOPIC), this);
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            for (TopicPartition partition : partitions) {
                long expected = committed.getOrDefault(group, Map.of()).getOrDefault(partition, 0L);
                long found = consumer.position(partition);
                if (found != expected) {
                    problem = group + " begins at " + found + " of " + partition + ", and committed " + expected;
                }
            }
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            ++lost;
        }

        /** Reads that many records at least and commits behind them. */
        void read(int wanted, int generation) {
            long deadline = System.nanoTime() + PATIENCE.toNanos();
            Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
            for (int count = 0; count < wanted;) {
                if (System.nanoTime() > deadline) {
                    throw new IllegalStateException(group + " got " + count + " records of " + wanted);
                }
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(200))) {
                    next.put(new TopicPartition(record.topic(), record.partition()),
                        new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), "generation " + generation));
                    ++count;
                }
                if (problem != null) {
                    throw new IllegalStateException(problem);
                }
            }
            consumer.commitSync(next);
            next.forEach((partition, offset) -> committed.computeIfAbsent(group, name -> new HashMap<>()).put(partition, offset.offset()));
        }

        /** Generation and member id: what a coordinator that forgot the group would give anew. */
        void staysInPlace() {
            String now = consumer.groupMetadata().generationId() + " " + consumer.groupMetadata().memberId();
            if (place != null && (!place.equals(now) || lost > 0)) {
                throw new IllegalStateException(group + " was " + place + " and is " + now + ", " + lost + " times revoked");
            }
            place = now;
        }

        @Override
        public void close() {
            consumer.close();
        }
    }

    void fill(int generation, boolean transactions) throws Exception {
        try (Admin admin = Admin.create(properties)) {
            if (generation == 1) {
                admin.createTopics(List.of(new NewTopic(TOPIC, PARTITIONS, (short) 1).configs(Map.of("retention.ms", "-1")))).all().get();
            }
            write();
            for (String protocol : PROTOCOLS) {
                visit(protocol + "-dynamic", protocol, null, generation);
                visit(protocol + "-static", protocol, "steady", generation);
                Member member = living.computeIfAbsent(protocol + "-living", group -> new Member(group, protocol, null));
                member.read(RECORDS, generation);
                member.staysInPlace();
            }
            commitByHand(admin, generation);
        }
        if (transactions) {
            inTransactions(generation);
        }
    }

    private void visit(String group, String protocol, String instance, int generation) {
        try (Member member = new Member(group, protocol, instance)) {
            member.read(READ, generation);
        }
    }

    private void write() throws Exception {
        try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (int i = 0; i < RECORDS; i++) {
                producer.send(new ProducerRecord<>(TOPIC, i % PARTITIONS, null, ("record " + i).getBytes()));
            }
        }
    }

    private static Map<TopicPartition, OffsetAndMetadata> offsets(long offset, String metadata) {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (int partition = 0; partition < PARTITIONS; partition++) {
            offsets.put(new TopicPartition(TOPIC, partition), new OffsetAndMetadata(offset + partition, metadata));
        }
        return offsets;
    }

    /** Groups without members, some of them deleted again. */
    private static void commitByHand(Admin admin, int generation) throws Exception {
        List<String> groups = List.of("by-hand", "by-hand-" + generation, "deleted-" + generation, "partly-" + generation);
        for (String group : groups) {
            admin.alterConsumerGroupOffsets(group, offsets(generation, "é".repeat(generation))).all().get();
        }
        admin.deleteConsumerGroups(List.of("deleted-" + generation)).all().get();
        admin.deleteConsumerGroupOffsets("partly-" + generation, java.util.Set.of(new TopicPartition(TOPIC, 1))).all().get();
    }

    /** Offsets that are committed, aborted, and left open at first and so pending for ever after. */
    private void inTransactions(int generation) throws Exception {
        List<String> ends = new ArrayList<>(List.of("committed", "aborted"));
        if (generation <= 2) {
            ends.add("open");
        }
        for (String end : ends) {
            Properties own = new Properties();
            own.putAll(properties);
            own.put("transactional.id", "offsets-" + end + "-" + generation);
            own.put("transaction.timeout.ms", "900000");
            KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(own, new ByteArraySerializer(), new ByteArraySerializer());
            producer.initTransactions();
            producer.beginTransaction();
            producer.sendOffsetsToTransaction(offsets(10 * generation, end),
                new org.apache.kafka.clients.consumer.ConsumerGroupMetadata("transactional-" + end));
            switch (end) {
                case "committed" -> producer.commitTransaction();
                case "aborted" -> producer.abortTransaction();
                default -> { }
            }
            // Closing it with patience would abort the open one.
            producer.close(Duration.ZERO);
        }
    }
}
