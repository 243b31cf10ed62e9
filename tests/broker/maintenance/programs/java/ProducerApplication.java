import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

class ProducerApplication extends Application {
  private final BufferedReader input = new BufferedReader(new InputStreamReader(System.in));

  @Override
  void run() {
    try (var producer = new KafkaProducer<>(settings("enable.idempotence", "true"), new StringSerializer(), new StringSerializer())) {
      input.lines().forEach(key -> producer.send(new ProducerRecord<>(name, key, key), (metadata, error) -> {
        if (error == null) report("done", key);
        else reportError(error);
      }));
      System.exit(0);
    }
  }
}
