import java.time.Duration;
import java.util.Collection;
import java.util.List;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

class GroupApplication extends Application {
  KafkaConsumer<String, String> subscribe(String... pairs) {
    var settings = settings(pairs);
    settings.put("group.id", name);
    settings.put("auto.offset.reset", "earliest");
    if (name.contains("kip848")) settings.put("group.protocol", "consumer");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(FEED), new ConsumerRebalanceListener() {
      @Override
      public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        report("assigned", partitions);
      }

      @Override
      public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
    });
    return consumer;
  }

  @Override
  void run() throws Exception {
    try (var consumer = subscribe()) {
      while (true) consumer.poll(Duration.ofSeconds(1)).forEach(record -> report("done", record.key()));
    }
  }
}
