import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;

/** Logins BOOTSTRAP FILE...: with the settings of each file, produces until the client has re-authenticated. */
public class Logins {
    static double metric(KafkaProducer<?, ?> producer, String name) {
        return producer.metrics().entrySet().stream().filter(entry -> entry.getKey().name().equals(name))
                .mapToDouble(entry -> (Double) entry.getValue().metricValue()).sum();
    }

    public static void main(String[] args) throws Exception {
        for (int i = 1; i < args.length; i++) {
            Properties settings = Utils.loadProps(args[i]);
            settings.put("bootstrap.servers", args[0]);
            settings.put("linger.ms", "100");
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                do {
                    producer.send(new ProducerRecord<>("java", "hello")).get();
                } while (metric(producer, "successful-reauthentication-total") == 0);
                System.out.println("renewed " + args[i]);
            }
        }
    }
}
