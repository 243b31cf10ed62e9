import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The cell `transactions` of ../contract.py, for every line of Apache's Java client. */
final class Transactions {
  private static final List<Class<? extends ApiException>> FENCED = List.of(ProducerFencedException.class, InvalidProducerEpochException.class);
  private static final int IN_ONE = 100;
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  private final String bootstrap;
  private final String prefix;
  private final TopicPartition input;
  private final TopicPartition output;

  Transactions(String bootstrap, String prefix) {
    this.bootstrap = bootstrap;
    this.prefix = prefix;
    this.input = new TopicPartition(prefix + "-input", 0);
    this.output = new TopicPartition(prefix + "-transactions", 0);
  }

  String run(int count) throws Exception {
    write(count);
    move(count);
    replace();
    expire();
    return "produce, consume-transform-produce, abort, fence, time out";
  }

  private KafkaProducer<byte[], byte[]> producer(String id, String timeoutMs) {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", bootstrap);
    properties.put("transactional.id", prefix + "-" + id);
    properties.put("transaction.timeout.ms", timeoutMs);
    var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer());
    producer.initTransactions();
    return producer;
  }

  private KafkaConsumer<byte[], byte[]> consumer() {
    Properties properties = new Properties();
    properties.put("bootstrap.servers", bootstrap);
    properties.put("group.id", prefix + "-movers");
    properties.put("isolation.level", "read_committed");
    properties.put("enable.auto.commit", "false");
    properties.put("auto.offset.reset", "earliest");
    properties.put("max.poll.records", String.valueOf(IN_ONE));
    return new KafkaConsumer<>(properties, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  private static ProducerRecord<byte[], byte[]> record(TopicPartition to, int index) {
    var record = new ProducerRecord<>(to.topic(), to.partition(), Main.key(index), Main.value(index));
    record.headers().add("index", String.valueOf(index).getBytes(StandardCharsets.UTF_8));
    record.headers().add("kind", "interop".getBytes(StandardCharsets.UTF_8));
    return record;
  }

  private static ProducerRecord<byte[], byte[]> unwanted(TopicPartition to) {
    return new ProducerRecord<>(to.topic(), to.partition(), null, "of a transaction that was not committed".getBytes(StandardCharsets.UTF_8));
  }

  private void write(int count) {
    try (var producer = producer("writer", "60000")) {
      for (int index = 0; index < count; ++index) {
        if (index % IN_ONE == 0) {
          producer.beginTransaction();
          producer.send(unwanted(input));
          producer.abortTransaction();
          producer.beginTransaction();
        }
        producer.send(record(input, index));
        if (index % IN_ONE == IN_ONE - 1) {
          producer.commitTransaction();
        }
      }
    }
  }

  /** Every other transaction is aborted after its offsets were sent, and its records are read again. */
  private void move(int count) {
    try (var producer = producer("mover", "60000"); var consumer = consumer()) {
      consumer.subscribe(List.of(input.topic()));
      long deadline = System.nanoTime() + PATIENCE.toNanos();
      int moved = 0;
      boolean commits = false;
      while (moved < count) {
        Main.require(System.nanoTime() < deadline, moved + " records of " + count + " are moved");
        ConsumerRecords<byte[], byte[]> found = consumer.poll(Duration.ofMillis(200));
        if (found.isEmpty()) {
          continue;
        }
        producer.beginTransaction();
        Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
        for (ConsumerRecord<byte[], byte[]> record : found) {
          producer.send(new ProducerRecord<>(output.topic(), output.partition(), record.key(), record.value(), record.headers()));
          next.put(input, new OffsetAndMetadata(record.offset() + 1));
        }
        producer.sendOffsetsToTransaction(next, consumer.groupMetadata());
        if (commits) {
          producer.commitTransaction();
          moved += found.count();
        } else {
          producer.abortTransaction();
          OffsetAndMetadata committed = consumer.committed(Set.of(input)).get(input);
          consumer.seek(input, committed == null ? 0 : committed.offset());
        }
        commits = !commits;
      }
      Main.require(moved == count, moved + " records are moved instead of " + count);
    }
  }

  private static void requireRefused(KafkaProducer<byte[], byte[]> producer, String whose, List<Class<? extends ApiException>> wanted) {
    try {
      producer.commitTransaction();
    } catch (ApiException refused) {
      Main.require(wanted.contains(refused.getClass()), "the transaction " + whose + ": " + refused);
      return;
    } finally {
      producer.close(Duration.ZERO);
    }
    throw new IllegalStateException("the transaction " + whose + " was committed");
  }

  /** A second producer with the same id: the first one's transaction is aborted, and it can commit no more. */
  private void replace() throws Exception {
    var zombie = producer("replaced", "60000");
    zombie.beginTransaction();
    zombie.send(unwanted(output)).get();
    producer("replaced", "60000").close();
    requireRefused(zombie, "of a producer that was replaced", FENCED);
  }

  /** The broker aborts the transaction of a producer that is silent for longer than transaction.timeout.ms. */
  private void expire() throws Exception {
    var silent = producer("silent", "1000");
    silent.beginTransaction();
    long end = silent.send(unwanted(output)).get().offset() + 2; // behind the marker
    try (var consumer = consumer()) {
      Main.until(() -> consumer.endOffsets(List.of(output)).get(output), end, "the end of a transaction that timed out");
    }
    // Since 4.0 the client is told that there is no transaction any more.
    requireRefused(silent, "that timed out", List.of(ProducerFencedException.class, InvalidProducerEpochException.class, InvalidTxnStateException.class));
  }
}
