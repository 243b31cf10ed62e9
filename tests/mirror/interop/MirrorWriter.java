import java.io.BufferedOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * BOOTSTRAP CORPUS PREFIX COUNT TAG: writes the first COUNT packages to PREFIX.plain, PREFIX.compacted and PREFIX.transactional, with TAG
 * behind each key. Then it prints "loaded" and writes slowly, with new keys, until a byte arrives on its input.
 * Prints "topic partition offset key" for each record that is acknowledged or committed, and that compaction keeps.
 */
public class MirrorWriter {
    record Sent(Future<RecordMetadata> answer, String key) {}

    static final PrintStream OUT = new PrintStream(new BufferedOutputStream(System.out));
    static KafkaProducer<String, String> plain, transactional;
    static String prefix;
    static int rounds;

    static KafkaProducer<String, String> producer(String bootstrap, Map<String, Object> own) {
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "batch.size", 65536));
        settings.putAll(own);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static Sent send(KafkaProducer<String, String> producer, String kind, String key, String value) {
        var record = new ProducerRecord<>(prefix + "." + kind, key, value);
        record.headers().add("round", Integer.toString(rounds).getBytes(StandardCharsets.UTF_8));
        return new Sent(producer.send(record), key);
    }

    /** With `overwrites`, compaction will remove whole batches and single records. */
    static void write(List<Map.Entry<String, String>> packages, String tag, boolean overwrites) throws Exception {
        var sent = new ArrayList<Sent>();
        if (++rounds % 3 == 0) {
            transactional.beginTransaction();
            for (var entry : packages.subList(0, (packages.size() + 3) / 4)) send(transactional, "transactional", "aborted", entry.getValue());
            transactional.flush();
            transactional.abortTransaction();
        }
        transactional.beginTransaction();
        int number = 0;
        for (var entry : packages) {
            String key = entry.getKey() + tag;
            sent.add(send(plain, "plain", key, entry.getValue()));
            sent.add(send(transactional, "transactional", key, entry.getValue()));
            if (overwrites && ++number % 5 == 0) send(plain, "compacted", key, "outdated");
            sent.add(send(plain, "compacted", key, number % 50 == 49 ? null : entry.getValue()));
        }
        transactional.commitTransaction();
        plain.flush();
        if (overwrites) {
            for (var entry : packages.subList(0, packages.size() / 10)) send(plain, "compacted", "repeated", entry.getValue());
            plain.flush();
        }
        for (Sent one : sent) {
            RecordMetadata answer = one.answer().get();
            OUT.println(answer.topic() + " " + answer.partition() + " " + answer.offset() + " " + one.key());
        }
    }

    public static void main(String[] args) throws Exception {
        prefix = args[2];
        var byName = new LinkedHashMap<String, String>();
        for (String record : Files.readString(Path.of(args[1])).split("\u001e")) {
            if (byName.size() == Integer.parseInt(args[3])) break;
            byName.put(record.substring(0, record.indexOf('\u001f')), record.substring(record.indexOf('\u001f') + 1));
        }
        var packages = new ArrayList<>(byName.entrySet());
        plain = producer(args[0], Map.of("compression.type", "lz4"));
        transactional = producer(args[0], Map.of("compression.type", "zstd", "transactional.id", prefix + "-writer"));
        transactional.initTransactions();
        for (int first = 0; first < packages.size(); first += 1000)
            write(packages.subList(first, Math.min(first + 1000, packages.size())), args[4], true);
        OUT.println("loaded");
        for (; System.in.available() == 0; Thread.sleep(500)) {
            OUT.flush();
            int first = rounds * 10 % (packages.size() - 10);
            write(packages.subList(first, first + 10), args[4] + "#" + rounds, false);
        }
        OUT.flush();
        plain.close();
        transactional.close();
    }
}
