import java.time.Duration;
import java.util.HashMap;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

class CopierApplication extends GroupApplication {
  @Override
  void run() throws Exception {
    try (var producer = new KafkaProducer<>(settings("transactional.id", name), new StringSerializer(), new StringSerializer());
        var consumer = subscribe("enable.auto.commit", "false", "isolation.level", "read_committed")) {
      producer.initTransactions();
      while (true) {
        var records = consumer.poll(Duration.ofSeconds(1));
        if (records.isEmpty()) continue;
        producer.beginTransaction();
        var offsets = new HashMap<TopicPartition, OffsetAndMetadata>();
        for (var record : records) {
          producer.send(new ProducerRecord<>(name, record.key(), record.value()));
          offsets.put(new TopicPartition(FEED, record.partition()), new OffsetAndMetadata(record.offset() + 1));
        }
        producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
        if (!IS_PROBE) Thread.sleep(openMs);
        producer.commitTransaction();
        records.forEach(record -> report("done", record.key()));
      }
    }
  }
}
