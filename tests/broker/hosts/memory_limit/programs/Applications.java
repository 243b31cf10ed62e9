import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The applications of library_host.py with Apache Kafka's Java client. */
class Applications {
  record Order(String action, List<String> keys) {}

  static String servers;
  static String[] entries;

  static void report(String event, String name, String detail) {
    System.out.println(event + " " + name + " " + detail.replace('\n', ' '));
  }

  static void consume(String name, String topic, String group) {
    Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", group, "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(topic));
      while (true) {
        var records = consumer.poll(Duration.ofSeconds(10));
        var keys = new StringBuilder();
        for (var record : records) {
          if (record.key() != null) keys.append(record.key()).append(' ');
        }
        if (!records.isEmpty()) report("read", name, keys.toString());
      }
    }
  }

  static void write(String name, String topic, boolean isTransactional, BlockingQueue<Order> orders) throws Exception {
    var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", servers));
    if (isTransactional) settings.put("transactional.id", name);
    try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
      if (isTransactional) producer.initTransactions();
      while (true) {
        var order = orders.take();
        String outcome = "failed";
        try {
          if (isTransactional) producer.beginTransaction();
          var sent = order.keys.stream().map(key -> producer.send(new ProducerRecord<>(topic, key, entries[Integer.parseInt(key) % entries.length])));
          for (var future : sent.toList()) future.get();
          if (order.action.equals("commit")) producer.commitTransaction();
          if (order.action.equals("abort")) producer.abortTransaction();
          outcome = order.action.equals("abort") ? "aborted" : "written";
        } finally {
          report(outcome, name, String.join(" ", order.keys));
        }
      }
    }
  }

  static void supervise(String role, String name, List<String> rest, BlockingQueue<Order> orders) {
    while (true) {
      try {
        if (role.equals("consumer")) consume(name, rest.get(0), rest.get(1));
        else write(name, rest.get(0), role.equals("transactor"), orders);
      } catch (Exception error) {
        report("error", name, error.toString());
      }
      try {
        Thread.sleep(1000);
      } catch (InterruptedException interrupted) {
        return;
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    servers = arguments[0];
    entries = Files.readString(Path.of(arguments[1])).split("\u001e");
    var queues = new HashMap<String, BlockingQueue<Order>>();
    new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
      var words = List.of(line.split(" "));
      var rest = words.subList(2, words.size());
      var orders = queues.get(words.get(1));
      if (orders != null) {
        orders.add(new Order(words.get(0), rest));
        return;
      }
      var created = new LinkedBlockingQueue<Order>();
      queues.put(words.get(1), created);
      new Thread(() -> supervise(words.get(0), words.get(1), rest, created)).start();
    });
    System.exit(0);
  }
}
