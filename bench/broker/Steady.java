import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.Properties;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Steady BOOTSTRAP TOPIC RECORDS_PER_SECOND: a producer with the defaults of Kafka's client, which waits for all replicas.
 * Each line on standard input is answered with the longest time between two acknowledgements since the line before, in
 * milliseconds, the one that lasts still included, and with the number of records that were given up.
 */
public final class Steady {
  private static long last = System.nanoTime();
  private static long longest;
  private static long failed;

  private static synchronized void ended(Exception problem) {
    if (problem != null) {
      ++failed;
      return;
    }
    long now = System.nanoTime();
    longest = Math.max(longest, now - last);
    last = now;
  }

  private static synchronized String report() {
    long gap = Math.max(longest, System.nanoTime() - last);
    longest = 0;
    return "ok " + gap / 1e6 + " " + failed;
  }

  public static void main(String[] arguments) throws Exception {
    Properties settings = new Properties();
    settings.put(ProducerConfig.BOOTSTRAP_SERVERS_CONFIG, arguments[0]);
    settings.put(ProducerConfig.ACKS_CONFIG, "all");
    settings.put(ProducerConfig.LINGER_MS_CONFIG, "0");
    long pause = 1_000_000_000L / Long.parseLong(arguments[2]);
    KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    producer.send(new ProducerRecord<>(arguments[1], new byte[100])).get();
    ended(null);
    Thread sender = new Thread(() -> {
      for (long next = System.nanoTime();; next += pause) {
        while (System.nanoTime() < next) LockSupport.parkNanos(next - System.nanoTime());
        producer.send(new ProducerRecord<>(arguments[1], new byte[100]), (metadata, problem) -> ended(problem));
      }
    });
    sender.setDaemon(true);
    sender.start();
    System.out.println("ok");
    BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
    while (lines.readLine() != null) System.out.println(report());
    System.exit(0);
  }
}
