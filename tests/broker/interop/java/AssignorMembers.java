import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** AssignorMembers SERVERS TOPIC GROUP...: one consumer for each group, named ASSIGNOR_CLASS.SUFFIX, until it is killed. */
public class AssignorMembers {
  public static void main(String[] args) {
    var consumers = new ArrayList<KafkaConsumer<String, String>>();
    for (String group : List.of(args).subList(2, args.length)) {
      Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", group, "client.id", "java",
          "heartbeat.interval.ms", 300, "enable.auto.commit", false,
          "partition.assignment.strategy", "org.apache.kafka.clients.consumer." + group.split("\\.")[0]);
      var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
      consumer.subscribe(List.of(args[1]));
      consumers.add(consumer);
    }
    while (true) {
      for (var consumer : consumers) consumer.poll(Duration.ofMillis(20));
    }
  }
}
