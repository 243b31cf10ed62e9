import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * A producer with the defaults of Kafka's client that sends as fast as it can. Each line on standard input is one run, with
 * the arguments of rdkafka_saturate.cc, and is answered with the acknowledged value bytes per second.
 */
public final class Saturate {
  private final AtomicLong acknowledged = new AtomicLong();
  private final AtomicReference<Exception> failure = new AtomicReference<>();
  private final Callback callback = (metadata, problem) -> {
    if (problem == null) {
      acknowledged.incrementAndGet();
    } else {
      failure.set(problem);
    }
  };
  private final String topic;
  private final byte[] value;
  private final boolean keyed;
  private long sent;

  private Saturate(String topic, int valueBytes, boolean keyed) {
    this.topic = topic;
    this.value = new byte[valueBytes];
    this.keyed = keyed;
    new Random(1).nextBytes(value);
  }

  /** Returns the records that were acknowledged per second. */
  private double send(KafkaProducer<byte[], byte[]> producer, double seconds) {
    long before = acknowledged.get();
    long began = System.nanoTime();
    while (System.nanoTime() - began < seconds * 1e9) {
      byte[] key = keyed ? ByteBuffer.allocate(Long.BYTES).putLong(sent++).array() : null;
      producer.send(new ProducerRecord<>(topic, key, value), callback);
    }
    return (acknowledged.get() - before) * 1e9 / (System.nanoTime() - began);
  }

  private String run(String bootstrap, double leadIn, double seconds) {
    Properties settings = new Properties();
    settings.put(ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, bootstrap);
    double rate;
    try (KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
      producer.partitionsFor(topic);
      send(producer, leadIn);
      rate = send(producer, seconds);
    }
    return failure.get() == null ? "ok " + rate * value.length : "FAIL " + failure.get();
  }

  public static void main(String[] arguments) throws Exception {
    System.out.println("ok");
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = lines.readLine()) != null;) {
      String[] words = line.split(" ");
      Saturate one = new Saturate(words[1], Integer.parseInt(words[2]), words[3].equals("keyed"));
      System.out.println(one.run(words[0], Double.parseDouble(words[4]), Double.parseDouble(words[5])));
    }
  }
}
