import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.data.Schema;
import org.apache.kafka.connect.data.SchemaAndValue;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/** The counterpart of transform_driver.cc on Apache's classes. */
public class TransformDriver {
    static final ObjectMapper JSON = new ObjectMapper();
    static final JsonConverter CONVERTER = new JsonConverter();

    static SchemaAndValue decode(JsonNode envelope) throws Exception {
        return CONVERTER.toConnectData("", envelope.isNull() ? null : JSON.writeValueAsBytes(envelope));
    }

    static JsonNode encode(Schema schema, Object value) throws Exception {
        try {
            byte[] bytes = CONVERTER.fromConnectData("", schema, value);
            return bytes == null ? null : JSON.readTree(bytes);
        } catch (RuntimeException e) {
            return JSON.valueToTree("error");
        }
    }

    @SuppressWarnings("unchecked")
    static Object run(JsonNode test) throws Exception {
        SchemaAndValue key = decode(test.get("key")), value = decode(test.get("value"));
        Long timestamp = test.get("timestamp").isNull() ? null : test.get("timestamp").asLong();
        SinkRecord record = new SinkRecord("orders.eu", 3, key.schema(), key.value(), value.schema(), value.value(), 42, timestamp,
                                           TimestampType.CREATE_TIME);
        for (JsonNode header : test.get("headers")) record.headers().addString(header.asText(), "h");
        Configurable step = (Configurable) Class.forName(test.get("type").asText()).getConstructor().newInstance();
        try {
            step.configure(JSON.convertValue(test.get("config"), Map.class));
        } catch (RuntimeException e) {
            return "invalid";
        }
        if (step instanceof Predicate) return ((Predicate<SinkRecord>) step).test(record);
        try {
            record = ((Transformation<SinkRecord>) step).apply(record);
        } catch (RuntimeException e) {
            return "error";
        }
        if (record == null) return "dropped";
        List<Object> headers = new ArrayList<>();
        for (var header : record.headers()) headers.add(Arrays.asList(header.key(), encode(header.schema(), header.value())));
        Map<String, Object> result = new HashMap<>(Map.of("topic", record.topic(), "headers", headers));
        result.put("key", encode(record.keySchema(), record.key()));
        result.put("value", encode(record.valueSchema(), record.value()));
        return result;
    }

    public static void main(String[] arguments) throws Exception {
        CONVERTER.configure(Map.of("replace.null.with.default", "false"), false);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null;) System.out.println("=" + JSON.writeValueAsString(run(JSON.readTree(line))));
    }
}
