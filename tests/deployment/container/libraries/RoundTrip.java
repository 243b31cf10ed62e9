// Sends its arguments through a container of each Testcontainers class, and prints what it reads back.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

public class RoundTrip {
  public static void main(String[] values) throws Exception {
    try (var kafka = new KafkaContainer(DockerImageName.parse("highwater").asCompatibleSubstituteFor("apache/kafka"))) {
      kafka.start();
      exchange(kafka.getBootstrapServers(), values);
    }
    try (var kafka = new ConfluentKafkaContainer(DockerImageName.parse("highwater").asCompatibleSubstituteFor("confluentinc/cp-kafka"))) {
      kafka.start();
      exchange(kafka.getBootstrapServers(), values);
    }
  }

  static void exchange(String servers, String[] values) throws Exception {
    try (var producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers), new StringSerializer(), new StringSerializer())) {
      for (String value : values) producer.send(new ProducerRecord<>("t", value)).get();
    }
    Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", "g", "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("t"));
      for (int read = 0; read < values.length; ) {
        for (var record : consumer.poll(Duration.ofSeconds(1))) {
          System.out.println("read " + record.value());
          read++;
        }
      }
    }
  }
}
