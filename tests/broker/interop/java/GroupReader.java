import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * A member of a group that reads topics from their beginning and commits after each poll, while servers come and go. No offset is
 * left out, and whatever was committed is where the group goes on.
 */
final class GroupReader extends Thread {
    private final KafkaConsumer<byte[], byte[]> consumer;
    private final Collection<String> topics;
    private final Map<TopicPartition, Long> next = new ConcurrentHashMap<>();
    private final Map<TopicPartition, Long> committed = new ConcurrentHashMap<>();
    private volatile boolean running = true;
    private volatile String problem;
    private volatile long records;
    private volatile long retried;

    /** @param protocol {@code classic} or {@code consumer}, as in group.protocol */
    GroupReader(Properties common, String protocol, Collection<String> topics) {
        super("reader-" + protocol);
        setDaemon(true);
        Properties properties = new Properties();
        properties.putAll(common);
        properties.put("group.id", getName());
        properties.put("group.protocol", protocol);
        properties.put("auto.offset.reset", "earliest");
        properties.put("enable.auto.commit", "false");
        properties.put("default.api.timeout.ms", "120000");
        this.consumer = new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        this.topics = List.copyOf(topics);
    }

    @Override
    public void run() {
        try (consumer) {
            consumer.subscribe(topics, new ConsumerRebalanceListener() {
                @Override
                public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                }

                @Override
                public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                    partitions.forEach(GroupReader.this::checkStart);
                }
            });
            while (running && problem == null) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(100))) {
                    take(record);
                }
                commit();
            }
        } catch (RuntimeException e) {
            problem = e.toString();
        }
    }

    private void checkStart(TopicPartition partition) {
        long begin = consumer.position(partition);
        if (begin < committed.getOrDefault(partition, 0L)) {
            problem = partition + " goes on at offset " + begin + ", although " + committed.get(partition) + " was committed";
        }
    }

    private void take(ConsumerRecord<byte[], byte[]> record) {
        TopicPartition partition = new TopicPartition(record.topic(), record.partition());
        long expected = next.getOrDefault(partition, 0L);
        if (record.offset() > expected) {
            problem = partition + " gave offset " + record.offset() + " where " + expected + " was due";
        }
        next.put(partition, Math.max(expected, record.offset() + 1));
        ++records;
    }

    private void commit() {
        Map<TopicPartition, OffsetAndMetadata> positions = new ConcurrentHashMap<>();
        consumer.assignment().forEach(partition -> positions.put(partition, new OffsetAndMetadata(consumer.position(partition))));
        if (positions.isEmpty()) {
            return;
        }
        try {
            consumer.commitSync(positions);
            positions.forEach((partition, offset) -> committed.put(partition, offset.offset()));
        } catch (RetriableException e) {
            ++retried;
        }
    }

    void check() {
        if (problem != null) {
            throw new AssertionError(getName() + ": " + problem);
        }
    }

    /** Waits until everything up to these ends is read and committed, and leaves the group. */
    String finish(Map<TopicPartition, Long> ends) throws InterruptedException {
        long heard = System.nanoTime();
        long before = records;
        for (Map.Entry<TopicPartition, Long> end : ends.entrySet()) {
            while (committed.getOrDefault(end.getKey(), 0L) < end.getValue()) {
                check();
                if (records > before) {
                    heard = System.nanoTime();
                    before = records;
                } else if (System.nanoTime() - heard > Duration.ofSeconds(120).toNanos()) {
                    throw new AssertionError(getName() + " has committed " + committed.get(end.getKey()) + " of " + end);
                }
                Thread.sleep(20);
            }
        }
        running = false;
        join();
        check();
        return getName() + " read " + records + " records, " + retried + " commits tried again";
    }
}
