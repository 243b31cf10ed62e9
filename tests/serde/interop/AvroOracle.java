// Reads FOLDER/pairs.jsonl and writes to FOLDER/answers.jsonl what Apache Avro makes of each pair. Also reads each
// FOLDER/*.avro and writes its records as JSON beside it.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.file.DataFileReader;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

public class AvroOracle {
  static final ObjectMapper JSON = new ObjectMapper();
  static final Random RANDOM = new Random(1);
  static final String[] TEXTS = {"", "a", "quote\" \\ \n\u0000", "\u00e9\u4e16\ud83d\ude00", "x".repeat(200)};

  /** Keeps the order of map entries, so that the bytes can be compared. */
  static class OrderedReader extends GenericDatumReader<Object> {
    OrderedReader(Schema writer, Schema reader) {
      super(writer, reader);
    }

    @Override
    protected Object newMap(Object old, int size) {
      return new LinkedHashMap<>();
    }

    /** The array of 1.12.0 rounds doubles to floats. */
    @Override
    protected Object newArray(Object old, int size, Schema schema) {
      return new ArrayList<>();
    }
  }

  static byte[] randomBytes(int size) {
    byte[] bytes = new byte[size];
    RANDOM.nextBytes(bytes);
    return bytes;
  }

  static Object randomValue(Schema schema, int depth) {
    int count = depth > 5 ? 0 : RANDOM.nextInt(4);
    switch (schema.getType()) {
      case BOOLEAN: return RANDOM.nextBoolean();
      case INT: return RANDOM.nextInt() >> RANDOM.nextInt(32);
      case LONG: return RANDOM.nextLong() >> RANDOM.nextInt(64);
      case FLOAT: return (float) (RANDOM.nextGaussian() * Math.pow(10, RANDOM.nextInt(60) - 30));
      case DOUBLE: return RANDOM.nextGaussian() * Math.pow(10, RANDOM.nextInt(600) - 300);
      case STRING: return TEXTS[RANDOM.nextInt(TEXTS.length)];
      case BYTES:
        if (schema.getLogicalType() != null) return ByteBuffer.wrap(new BigInteger(randomBytes(1 + RANDOM.nextInt(15))).toByteArray());
        return ByteBuffer.wrap(TEXTS[RANDOM.nextInt(TEXTS.length)].getBytes(StandardCharsets.UTF_8));
      case FIXED: return new GenericData.Fixed(schema, randomBytes(schema.getFixedSize()));
      case ENUM: return new GenericData.EnumSymbol(schema, schema.getEnumSymbols().get(RANDOM.nextInt(schema.getEnumSymbols().size())));
      case UNION:
        if (depth > 5 && schema.isNullable()) return null;
        return randomValue(schema.getTypes().get(RANDOM.nextInt(schema.getTypes().size())), depth);
      case ARRAY:
        List<Object> items = new ArrayList<>();
        while (items.size() < count) items.add(randomValue(schema.getElementType(), depth + 1));
        return items;
      case MAP:
        Map<String, Object> entries = new LinkedHashMap<>();
        while (entries.size() < count) entries.put("key" + RANDOM.nextInt(100), randomValue(schema.getValueType(), depth + 1));
        return entries;
      case RECORD:
        GenericData.Record record = new GenericData.Record(schema);
        for (Schema.Field field : schema.getFields()) record.put(field.pos(), randomValue(field.schema(), depth + 1));
        return record;
      default: return null;
    }
  }

  static byte[] encode(Schema schema, Object value, boolean asJson) throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    Encoder encoder = asJson ? EncoderFactory.get().jsonEncoder(schema, out) : EncoderFactory.get().binaryEncoder(out, null);
    new GenericDatumWriter<Object>(schema).write(value, encoder);
    encoder.flush();
    return out.toByteArray();
  }

  static Map<String, Object> sample(Schema writer, Schema reader) throws IOException {
    Object value = randomValue(writer, 0);
    byte[] bytes = encode(writer, value, false);
    Map<String, Object> sample = new LinkedHashMap<>(Map.of("bytes", bytes));
    sample.put("json", new String(encode(writer, value, true), StandardCharsets.UTF_8));
    try {
      sample.put("resolved", encode(reader, new OrderedReader(writer, reader).read(null, DecoderFactory.get().binaryDecoder(bytes, null)), false));
    } catch (AvroRuntimeException e) {
      sample.put("refusal", e.toString());
    }
    return sample;
  }

  static Map<String, Object> answer(JsonNode pair) throws IOException {
    Schema writer = new Schema.Parser().parse(pair.get("writer").asText());
    Schema reader = new Schema.Parser().parse(pair.get("reader").asText());
    Map<String, Object> answer = new LinkedHashMap<>(Map.of("pair", pair, "writer", writer.toString(), "reader", reader.toString()));
    answer.put("backward", verdict(reader, writer));
    answer.put("forward", verdict(writer, reader));
    // A writer's defaults mean nothing when reading, but Java refuses them once an alias has renamed a field inside.
    JsonNode tree = JSON.readTree(writer.toString());
    while (tree.findParent("default") instanceof ObjectNode owner) owner.remove("default");
    Schema plain = new Schema.Parser().parse(tree.toString());
    answer.put("samples", List.of(sample(plain, reader), sample(plain, reader), sample(plain, reader)));
    return answer;
  }

  static List<String> verdict(Schema reader, Schema writer) {
    return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getResult().getIncompatibilities().stream()
        .map(each -> each.getType().name()).toList();
  }

  public static void main(String[] arguments) throws IOException {
    Path folder = Path.of(arguments[0]);
    List<String> answers = new ArrayList<>();
    for (String line : Files.readAllLines(folder.resolve("pairs.jsonl"))) answers.add(JSON.writeValueAsString(answer(JSON.readTree(line))));
    Files.write(folder.resolve("answers.jsonl"), answers);
    for (Path file : Files.newDirectoryStream(folder, "*.avro")) {
      List<String> records = new ArrayList<>();
      try (DataFileReader<Object> reader = new DataFileReader<>(file.toFile(), new GenericDatumReader<>())) {
        for (Object record : reader) records.add(new String(encode(reader.getSchema(), record, true), StandardCharsets.UTF_8));
      }
      Files.write(Path.of(file + ".jsonl"), records);
    }
  }
}
