import java.io.BufferedWriter;
import java.io.FileWriter;
import java.io.Writer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.zip.CRC32;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/**
 * ShareWorker SERVERS GROUP TOPIC JOURNAL POISON_EVERY: accepts every record of one partition, but releases those whose offset
 * plus one is a multiple of POISON_EVERY. The journal gets a line "event time offset:count:crc ..." when records were delivered,
 * and another when the broker has confirmed their acknowledgement. Times are of the machine's monotonic clock.
 */
public class ShareWorker {
    private static final long WORK_MS = 30;

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit",
                "max.poll.records", 100);
        long poisonEvery = Long.parseLong(args[4]);
        try (var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
                Writer journal = new BufferedWriter(new FileWriter(args[3]))) {
            consumer.subscribe(List.of(args[2]));
            while (true) {
                long asked = System.nanoTime();
                ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofMillis(200));
                if (records.isEmpty()) continue;
                StringBuilder entries = new StringBuilder();
                for (ConsumerRecord<byte[], byte[]> record : records) {
                    CRC32 crc = new CRC32();
                    crc.update(record.value());
                    entries.append(' ').append(record.offset()).append(':').append(record.deliveryCount().get()).append(':').append(crc.getValue());
                    consumer.acknowledge(record, (record.offset() + 1) % poisonEvery == 0 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT);
                }
                journal.append("delivered " + asked + entries + "\n").flush();
                Thread.sleep(WORK_MS);
                var results = consumer.commitSync(Duration.ofSeconds(60)).values();
                Optional<KafkaException> failure = results.stream().flatMap(Optional::stream).findAny();
                if (failure.isPresent() || results.isEmpty()) {
                    System.err.println("not confirmed: " + failure);
                } else {
                    journal.append("confirmed " + System.nanoTime() + entries + "\n").flush();
                }
            }
        }
    }
}
