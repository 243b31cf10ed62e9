import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** The load of producers.py through Kafka's client with its defaults. It takes the commands of rdkafka_producer.cc. */
public final class JavaProducer {
  private static final int PATIENCE_SECONDS = 120;

  private final AtomicReference<Exception> failure = new AtomicReference<>();
  private final Callback callback = (metadata, problem) -> {
    if (problem != null) failure.set(problem);
  };
  private final KafkaProducer<byte[], byte[]> producer;
  private final String bootstrap;
  private final String topic;
  private final byte[] value;
  private final long keys;
  private KafkaConsumer<byte[], byte[]> consumer;
  private long sent;

  private JavaProducer(String bootstrap, String topic, int valueBytes, long keys) {
    this.bootstrap = bootstrap;
    this.topic = topic;
    this.keys = keys;
    value = new byte[valueBytes];
    new Random(1).nextBytes(value);
    Properties settings = new Properties();
    settings.put(ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
    settings.put(ProducerConfig.ACKS_CONFIG, "all");
    producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  private void openConsumer() {
    Properties settings = new Properties();
    settings.put(ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
    consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    List<TopicPartition> all = producer.partitionsFor(topic).stream().map(one -> new TopicPartition(topic, one.partition())).toList();
    consumer.assign(all);
    consumer.endOffsets(all).forEach(consumer::seek);
  }

  private void closeConsumer() {
    if (consumer != null) consumer.close(CloseOptions.timeout(Duration.ZERO));
    consumer = null;
  }

  private void send(long due) {
    ByteBuffer.wrap(value).putLong(sent).putLong(due);
    byte[] key = ByteBuffer.allocate(Long.BYTES).putLong(sent % keys).array();
    producer.send(new ProducerRecord<>(topic, key, value), callback);
    ++sent;
  }

  private void flush() throws Exception {
    producer.flush();
    if (failure.get() != null) throw failure.get();
  }

  /** Takes the records with these numbers. Returns their p99 and p50 in ms. */
  private String take(long first, int count) {
    long[] latencies = new long[count];
    long sum = 0;
    for (int taken = 0; taken < count;) {
      for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofSeconds(1))) {
        ByteBuffer stamp = ByteBuffer.wrap(record.value());
        sum += stamp.getLong() - first;
        latencies[taken++] = System.nanoTime() - stamp.getLong();
      }
    }
    if (sum != (long) count * (count - 1) / 2) throw new IllegalStateException("other records arrived than were sent");
    Arrays.sort(latencies);
    return latencies[(int) (count * 0.99)] / 1e6 + " " + latencies[count / 2] / 1e6;
  }

  private String steady(long rate, double seconds) throws Exception {
    if (consumer == null) openConsumer();
    long first = sent;
    int count = (int) (rate * seconds);
    CompletableFuture<String> latencies = CompletableFuture.supplyAsync(() -> take(first, count));
    long began = System.nanoTime();
    for (long i = 0; i < count; ++i) {
      long due = began + i * 1000 / rate * 1_000_000;
      while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
      send(due);
    }
    flush();
    return count + " " + latencies.get(PATIENCE_SECONDS, TimeUnit.SECONDS);
  }

  private String flood(double seconds) throws Exception {
    closeConsumer();
    long first = sent;
    long began = System.nanoTime();
    while (System.nanoTime() - began < seconds * 1e9) send(0);
    flush();
    return (sent - first) + " " + (System.nanoTime() - began) / 1e9;
  }

  public static void main(String[] arguments) {
    System.out.println("ok");
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    JavaProducer load = null;
    try {
      for (String line; (line = lines.readLine()) != null;) {
        String[] words = line.split(" ");
        String answer = "";
        switch (words[0]) {
          case "open" -> load = new JavaProducer(words[1], words[2], Integer.parseInt(words[3]), Long.parseLong(words[4]));
          case "steady" -> answer = load.steady(Long.parseLong(words[1]), Double.parseDouble(words[2]));
          case "flood" -> answer = load.flood(Double.parseDouble(words[1]));
          case "close" -> {
            load.closeConsumer();
            load.producer.close();
          }
          default -> throw new IllegalArgumentException(line);
        }
        System.out.println("ok " + answer);
      }
    } catch (Exception problem) {
      System.out.println("FAIL " + problem);
    }
    System.exit(0);
  }
}
