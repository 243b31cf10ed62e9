import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

class ShareApplication extends Application {
  @Override
  void run() {
    try (var consumer = new KafkaShareConsumer<>(settings("group.id", name), new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(FEED));
      while (true) consumer.poll(Duration.ofSeconds(1)).forEach(record -> report("done", record.key()));
    }
  }
}
