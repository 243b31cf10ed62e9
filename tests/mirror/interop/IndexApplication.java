import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.ByteUtils;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.state.*;

/**
 * BOOTSTRAP REGISTRY STATE_DIRECTORY. Kafka Streams ranks the lines of index.lines within their section, and writes Avro to index.ranked. A member of
 * a share group, which starts once there is such a record, decodes them into index.done. A line on the standard input stops both.
 */
public class IndexApplication {
    static final String SCHEMA = "{\"type\":\"record\",\"name\":\"Ranked\",\"fields\":[{\"name\":\"line\",\"type\":\"string\"},{\"name\":\"rank\",\"type\":\"long\"}]}";
    static final ObjectMapper JSON = new ObjectMapper();
    static final HttpClient HTTP = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    static volatile boolean hasOutput;

    static JsonNode call(HttpRequest.Builder request) throws Exception {
        HttpResponse<String> response = HTTP.send(request.header("Content-Type", "application/json").build(), HttpResponse.BodyHandlers.ofString());
        if (response.statusCode() != 200) throw new IllegalStateException(response.body());
        return JSON.readTree(response.body());
    }

    static class Ranker extends ContextualFixedKeyProcessor<String, String, byte[]> {
        final int schemaId;

        Ranker(int schemaId) {
            this.schemaId = schemaId;
        }

        @Override
        public void process(FixedKeyRecord<String, String> record) {
            KeyValueStore<String, Long> counts = context().getStateStore("counts");
            long rank = Objects.requireNonNullElse(counts.get(record.key()), 0L) + 1;
            counts.put(record.key(), rank);
            byte[] line = record.value().getBytes(StandardCharsets.UTF_8);
            ByteBuffer out = ByteBuffer.allocate(line.length + 25).put((byte) 0).putInt(schemaId);
            ByteUtils.writeVarlong(line.length, out);
            ByteUtils.writeVarlong(rank, out.put(line));
            context().forward(record.withValue(Arrays.copyOf(out.array(), out.position())));
            hasOutput = true;
        }
    }

    static KafkaStreams streams(String bootstrap, int schemaId, String directory) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("counts"), Serdes.String(), Serdes.Long()));
        builder.stream("index.lines", Consumed.with(Serdes.String(), Serdes.String()))
            .selectKey((key, line) -> line.split("\t")[2])
            .repartition(Repartitioned.with(Serdes.String(), Serdes.String()).withName("sections"))
            .processValues(() -> new Ranker(schemaId), "counts")
            .to("index.ranked", Produced.with(Serdes.String(), Serdes.ByteArray()));
        Properties settings = new Properties();
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "application.id", "index-ranker", "state.dir", directory, "processing.guarantee", "exactly_once_v2",
            "commit.interval.ms", "300", "repartition.purge.interval.ms", "1000", "consumer.session.timeout.ms", "6000", "consumer.heartbeat.interval.ms", "500",
            "producer.transaction.timeout.ms", "30000"));
        return new KafkaStreams(builder.build(), settings);
    }

    static void work(String bootstrap, String registry) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", "index-workers", "share.acknowledgement.mode", "explicit");
        Set<Integer> checkedIds = new HashSet<>();
        try (var consumer = new KafkaShareConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
             var producer = new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap), new StringSerializer(), new StringSerializer())) {
            consumer.subscribe(List.of("index.ranked"));
            while (System.in.available() == 0) {
                List<Future<RecordMetadata>> sent = new ArrayList<>();
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(200))) {
                    ByteBuffer in = ByteBuffer.wrap(record.value()).position(1);
                    int id = in.getInt();
                    if (checkedIds.add(id) && !call(HttpRequest.newBuilder(URI.create(registry + "/schemas/ids/" + id))).get("schema").asText().equals(SCHEMA))
                        throw new IllegalStateException("the id " + id + " names another schema");
                    byte[] line = new byte[(int) ByteUtils.readVarlong(in)];
                    long rank = ByteUtils.readVarlong(in.get(line));
                    sent.add(producer.send(new ProducerRecord<>("index.done", new String(line, StandardCharsets.UTF_8) + "\t" + rank)));
                    consumer.acknowledge(record);
                }
                for (Future<RecordMetadata> one : sent) one.get();
                consumer.commitSync();
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        int schemaId = call(HttpRequest.newBuilder(URI.create(arguments[1] + "/subjects/index.ranked-value/versions"))
            .POST(HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(Map.of("schema", SCHEMA))))).get("id").asInt();
        try (KafkaStreams streams = streams(arguments[0], schemaId, arguments[2])) {
            streams.start();
            // A share group without its position or its settings would then miss records.
            while (!hasOutput && System.in.available() == 0) {
                if (streams.state() == KafkaStreams.State.ERROR) throw new IllegalStateException("Kafka Streams has failed");
                Thread.sleep(100);
            }
            work(arguments[0], arguments[1]);
        }
        System.exit(0);
    }
}
