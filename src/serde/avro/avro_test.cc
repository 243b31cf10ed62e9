#include <doctest/doctest.h>

#include <string>

#include "serde/avro/binary.h"
#include "serde/avro/container.h"
#include "serde/avro/resolution.h"

namespace highwater::serde::avro {
namespace {

using namespace std::string_literals;
using SchemaPtr = std::shared_ptr<const AvroSchema>;

// The texts here have ' for ".
std::string q(std::string text) {
  std::ranges::replace(text, '\'', '"');
  return text;
}

std::string record(const std::string& fields, const std::string& name = "R") {
  return "{'type':'record','name':'" + name + "','fields':[" + fields + "]}";
}

SchemaPtr parsed(const std::string& text) {
  const auto schema = AvroSchema::parse(q(text));
  REQUIRE_MESSAGE(schema, schema.error().text);
  return *schema;
}

std::string refusal(const std::string& text) {
  const auto schema = AvroSchema::parse(q(text));
  return schema ? "accepted" : schema.error().text;
}

std::string bytes_of(const SchemaPtr& schema, const std::string& json, JsonStyle style = JsonStyle::plain) {
  std::string out;
  const auto done = schema->from_json(q(json), out, style, "");
  return done ? out : "error: " + done.error().text;
}

std::string json_of(const SchemaPtr& schema, const std::string& bytes, JsonStyle style = JsonStyle::plain) {
  std::string out;
  const auto done = schema->to_json(bytes, out, style, "");
  return done ? out : "error: " + done.error().text;
}

std::string decoded(const SchemaPtr& schema, const std::string& bytes, const Schema& target,
                    const CodecOptions& options = {}) {
  const auto value = schema->decoder(target, options).value()->decode(bytes);
  return value ? to_json(*value, target) : "error: " + value.error().text;
}

std::string encoded(const SchemaPtr& schema, const Value& value, const Schema& source,
                    const CodecOptions& options = {}) {
  std::string out;
  const auto done = schema->encoder(source, options).value()->encode(value, out);
  return done ? out : "error: " + done.error().text;
}

const std::string everything = record(
    "{'name':'id','type':'long'},"
    "{'name':'price','type':{'type':'bytes','logicalType':'decimal','precision':38,'scale':4}},"
    "{'name':'small','type':{'type':'fixed','name':'F','size':4,'logicalType':'decimal','precision':9,'scale':1}},"
    "{'name':'at','type':{'type':'long','logicalType':'timestamp-micros'}},"
    "{'name':'state','type':{'type':'enum','name':'E','symbols':['A','B']},'default':'B'},"
    "{'name':'either','type':['null','int','string']},"
    "{'name':'tags','type':{'type':'map','values':{'type':'array','items':'bytes'}},'default':{}},"
    "{'name':'next','type':['null','R'],'default':null}");
const std::string sample =
    "{'id':-9223372036854775808,'price':1234567890123456789012345678901234.5678,'small':-0.1,'at':-1,'state':'A',"
    "'either':'x','tags':{'k':['AP8=']},'next':{'id':1,'price':0.0000,'small':0.0,'at':0,'state':'B','either':7,"
    "'tags':{},'next':null}}";

TEST_CASE("The canonical text is what Java prints") {
  CHECK(parsed("{'type':'string'}")->canonical() == q("'string'"));
  const auto schema = parsed(
      "{'z':1.50,'aliases':['b','x.a'],'fields':[{'type':{'type':'fixed','namespace':'n','name':'F','size':1},"
      "'name':'f','order':'IGNORE'},{'name':'g','type':'n.F'}],'a':{'y':1,'x':2},'name':'n.R','type':'record'}");
  const std::string start =
      "{'type':'record','name':'R','namespace':'n','fields':[{'name':'f','type':{'type':'fixed','name':'F','size':1},"
      "'order':'ignore'},{'name':'g','type':'F'}],";
  CHECK(schema->canonical() == q(start + "'z':1.5,'a':{'y':1,'x':2},'aliases':['b','x.a']}"));
  CHECK(schema->normalized() == q(start + "'a':{'x':2,'y':1},'z':1.5,'aliases':['b','x.a']}"));
  CHECK(schema->name() == "n.R");
}

TEST_CASE("Normalization puts a logical type first, and unifies floating-point defaults and empty docs") {
  CHECK(parsed("{'type':'bytes','a':1,'scale':2,'precision':9,'logicalType':'decimal'}")->normalized() ==
        q("{'type':'bytes','logicalType':'decimal','precision':9,'scale':2,'a':1}"));
  CHECK(parsed("{'type':'int','logicalType':'own','a':1}")->normalized() ==
        q("{'type':'int','a':1,'logicalType':'own'}"));
  const auto with_default = [](const std::string& number) {
    return record("{'name':'a','type':['double','null'],'default':" + number +
                  "},{'name':'b','type':{'type':'array','items':'float'},'default':[" + number + "]}");
  };
  CHECK(parsed(with_default("1"))->normalized() == q(with_default("1.0")));
  CHECK(parsed(with_default("1"))->canonical() == q(with_default("1")));
  CHECK(parsed("{'type':'record','name':'R','doc':'','fields':[]}")->normalized() == q(record("")));
}

TEST_CASE("Referenced types are printed by name unless resolved") {
  const std::vector<Dependency> references = {{"a.A", q(record("", "a.A"))}, {"again", q(record("", "a.A"))}};
  const auto schema = AvroSchema::parse(q("['null','a.A']"), references).value();
  CHECK(schema->canonical() == q("['null','a.A']"));
  CHECK(schema->resolved() == q("['null',{'type':'record','name':'A','namespace':'a','fields':[]}]"));
}

TEST_CASE("An invalid schema is refused with the place") {
  CHECK(refusal(record("{'name':'a','type':" + record("{'name':'b','type':'Nope'}", "S") + "}"))
            .starts_with("field a.b: "));
  for (const std::string& text :
       {""s, "1"s, "{}"s, "['int','int']"s, "[['int']]"s, "{'type':'array'}"s, "{'type':'fixed','name':'F','size':-1}"s,
        "{'type':'enum','name':'E','symbols':['A','A']}"s, "{'type':'enum','name':'E','symbols':['A'],'default':'B'}"s,
        record("", "1x"), record("", "int"), record("{'name':'a-b','type':'int'}"), record("{'name':'a'}"),
        record("{'name':'a','type':'int'},{'name':'a','type':'int'}"),
        record("{'name':'a','type':" + record("") + "}")}) {
    CHECK_MESSAGE(refusal(text) != "accepted", text);
  }
  CHECK(parsed(record("{'name':'a','type':'int','default':'x'}"))->validate_defaults().error().text.contains("R.a"));
  CHECK(!parsed(record("{'name':'a','type':'string','default':null}"))->validate_defaults());
  CHECK(!parsed(record("{'name':'a','type':['null',{'type':'array','items':'int'}],'default':[null]}"))
             ->validate_defaults());
  CHECK(parsed(record("{'name':'a','type':['null','int'],'default':1}"))->validate_defaults());
}

TEST_CASE("Deep and exponential schemas are refused") {
  std::string deep = "'int'";
  for (std::size_t i = 0; i < max_depth; ++i) deep = "{'type':'array','items':" + deep + "}";
  CHECK(parsed(deep)->to_model({}));
  CHECK(refusal("{'type':'array','items':" + deep + "}").contains("levels deep"));
  const auto doubling = [](const std::string& extra) {
    std::string text = record("", "T0");
    for (int i = 1; i < 60; ++i) {
      text = record(
          "{'name':'a','type':" + text + extra + "},{'name':'b','type':'T" + std::to_string(i - 1) + "'" + extra + "}",
          "T" + std::to_string(i));
    }
    return text;
  };
  const auto wide = parsed(doubling(""));
  CHECK(!wide->to_model({}));
  CHECK(incompatibilities(*wide, *wide).empty());
  CHECK(decoded(wide, "", {}).contains("too many values for its size"));
  CHECK(refusal(doubling(",'default':{}")).contains("too large"));
}

TEST_CASE("A record of 10,000 fields works and endless aliases are refused") {
  std::string fields = "{'name':'first','type':'int'}";
  for (int i = 1; i < 10'000; ++i) fields += ",{'name':'f" + std::to_string(i) + "','type':'int','default':1}";
  const auto schema = parsed(record(fields));
  const std::string bytes = bytes_of(schema, "{'first':1}");
  CHECK(bytes == std::string(10'000, '\2'));
  CHECK(incompatibilities(*schema, *schema).empty());
  CHECK(decoded(schema, bytes, schema->to_model({}).value()) == json_of(schema, bytes));
  std::string aliases = "'a'";
  for (std::size_t i = 0; i < max_schema_types; ++i) aliases += ",'a'";
  CHECK(refusal("{'type':'fixed','name':'F','size':1,'aliases':[" + aliases + "]}").contains("types and aliases"));
}

TEST_CASE("Both JSON styles and the model round-trip with every digit") {
  const auto schema = parsed(everything);
  const std::string bytes = bytes_of(schema, sample);
  CHECK(json_of(schema, bytes) == q(sample));
  const std::string standard = json_of(schema, bytes, JsonStyle::standard);
  CHECK(standard.contains(q("'either':{'string':'x'}")));
  CHECK(bytes_of(schema, standard, JsonStyle::standard) == bytes);
  for (const Schema& model : {Schema(), schema->to_model({}).value()}) {
    CHECK(encoded(schema, schema->decoder(model, {}).value()->decode(bytes).value(), model) == bytes);
  }
}

TEST_CASE("JSON that does not match is refused with the field") {
  const auto schema = parsed(record("{'name':'a','type':['null','int']},{'name':'b','type':'string','default':'x'}"));
  CHECK(bytes_of(schema, "{'a':1}") == "\2\2\2x");
  CHECK(bytes_of(schema, "{'a':{'int':1}}") == "\2\2\2x");
  CHECK(bytes_of(schema, "{'a':2147483648}") == "error: field a: the number is out of range for int32");
  CHECK(bytes_of(schema, "{'b':null}") == "error: field b: expected string but found null");
  CHECK(bytes_of(schema, "{'c':1}") == "error: field c: the record R has no such field");
  CHECK(bytes_of(schema, "{'a':1}", JsonStyle::standard).starts_with("error: field a: "));
  CHECK(bytes_of(parsed("{'type':'long','logicalType':'timestamp-micros'}"), "'1970-01-01T00:00:00.000001Z'") == "\2");
}

TEST_CASE("The lenient style drops unknown fields at every depth") {
  const auto schema = parsed(record("{'name':'a','type':'int'},{'name':'next','type':['null','R'],'default':null}"));
  const std::string json = "{'extra':[],'a':1,'next':{'R':{'a':2,'more':1}}}";
  CHECK(bytes_of(schema, json, JsonStyle::standard_lenient) == bytes_of(schema, "{'a':1,'next':{'a':2}}"));
  CHECK(bytes_of(schema, json, JsonStyle::standard).starts_with("error: field extra"));
  CHECK(bytes_of(schema, "{'A':1}", JsonStyle::standard_lenient) == "error: field a: it is required but missing");
}

TEST_CASE("An error names the logical type and a valid form") {
  const std::string date = "{'type':'int','logicalType':'date'}";
  for (const std::string& type : {date, "['null'," + date + "]", "['boolean'," + date + "]"}) {
    CHECK(bytes_of(parsed(type), "'04.03.2024'") ==
          "error: expected date (such as 2024-03-04, or a number of days since 1970) but found a string in another "
          "format");
  }
  CHECK(bytes_of(parsed("{'type':'long','logicalType':'time-micros'}"), "'12:30:00'", JsonStyle::standard) ==
        "error: expected time-micros (a number of microseconds since midnight) but found string");
  CHECK(bytes_of(parsed("{'type':'bytes','logicalType':'decimal','precision':4,'scale':2}"), "'1,5'") ==
        "error: expected decimal (a number such as 12.5) but found string");
}

TEST_CASE("A union takes the record that has the fields of the value") {
  const auto schema = parsed("[" + record("{'name':'a','type':'int','default':0}", "A") + "," +
                             record("{'name':'b','type':'int'}", "B") + "]");
  CHECK(encoded(schema, Value::map({Value::string("b"), Value::int32(2)}), {}) == "\2\4");
  CHECK(encoded(schema, Value::structure({Value::int32(2)}), Schema::structure({{"b", Type::int32}})) == "\2\4");
}

TEST_CASE("Trying the branches of nested unions takes bounded time") {
  const std::string field = "{'name':'x','type':['null','A','B']}";
  const auto schema = parsed(record("{'name':'x','type':['null','A'," + record(field, "B") + "]}", "A"));
  std::string json = "1";
  for (int i = 0; i < 60; ++i) json = "{'x':" + json + "}";
  CHECK(bytes_of(schema, json).starts_with("error"));
}

TEST_CASE("A decoder reads only the fields of its target") {
  const auto schema = parsed(everything);
  const std::string bytes = bytes_of(schema, sample);
  const Schema either = Schema::structure({{"STRING", Schema(Type::string).optional()}});
  const Schema target = Schema::structure({{"EITHER", either},
                                           {"AT", Type::timestamp},
                                           {"SMALL", Type::float64},
                                           {"new", Schema(Type::int32).with_default(Value::int32(4))}});
  CHECK(decoded(schema, bytes, target, {.ignore_case = true}) ==
        q("{'EITHER':{'STRING':'x'},'AT':-1,'SMALL':-0.1,'new':4}"));
  CHECK(decoded(schema, bytes, Schema::structure({{"id", Type::int32}})).starts_with("error: field id: "));
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK(decoded(schema, bytes.substr(0, size), target, {.ignore_case = true}).starts_with("error"));
  }
}

TEST_CASE("Malformed bytes are refused in bounded memory") {
  std::string huge;
  write_long(huge, 5'000'000);
  CHECK(decoded(parsed("{'type':'array','items':'null'}"), huge + '\0', {}).contains("too many values for its size"));
  CHECK(decoded(parsed("'bytes'"), huge, {}).contains("ends too early"));
  CHECK(decoded(parsed("'string'"), "\1", {}).contains("negative"));
  CHECK(decoded(parsed("['null']"), "\2", {}).contains("out of range"));
  CHECK(decoded(parsed("'long'"), std::string(11, '\xff'), {}).contains("malformed"));
  CHECK(json_of(parsed(record("{'name':'a','type':'R'}")), "").contains("levels deep"));
  CHECK(json_of(parsed("{'type':'array','items':'int'}"), "\3\4\2\4\2\6\0"s) == "[1,2,3]");
}

TEST_CASE("Incompatibilities name the field and the reason") {
  const auto outer = [](const std::string& fields) {
    return parsed(record("{'name':'customer','type':['null'," + record(fields, "C") + "]}"));
  };
  const auto found = incompatibilities(*outer("{'name':'zip','type':'int'}"), *outer("{'name':'zip','type':'string'}"));
  REQUIRE(found.size() == 1);
  CHECK(found[0].type == "MISSING_UNION_BRANCH");
  CHECK(found[0].location == "/fields/0/type/1");
  CHECK(found[0].field == "customer.zip");
  CHECK(found[0].reason == "the reader's int cannot read the writer's string");
  CHECK(incompatibilities(*parsed(everything), *parsed(everything)).empty());
}

TEST_CASE("Resolution applies aliases, defaults, promotions and the reader's order") {
  const auto writer =
      parsed(record("{'name':'a','type':'int'},{'name':'gone','type':'string'},"
                    "{'name':'e','type':{'type':'enum','name':'E','symbols':['X','Y']}}"));
  const auto reader =
      parsed(record("{'name':'e','type':{'type':'enum','name':'E','symbols':['Z','X'],'default':'Z'}},"
                    "{'name':'n','type':'string','default':'d'},"
                    "{'name':'b','aliases':['a'],'type':['null','double']}"));
  CHECK(incompatibilities(*reader, *writer).empty());
  std::string out;
  REQUIRE(Resolver::create(*reader, *writer)->resolve(bytes_of(writer, "{'a':3,'gone':'g','e':'Y'}"), out));
  CHECK(json_of(reader, out) == q("{'e':'Z','n':'d','b':3.0}"));
  CHECK(!Resolver::create(*writer, *reader)->resolve(std::string(out), out));
}

TEST_CASE("The model is written with the attributes of Confluent's converter") {
  const auto text = [](const Schema& schema, const TranslationOptions& options = {}) {
    return AvroSchema::from_model(schema, options).value()->canonical();
  };
  CHECK(text(Schema(Type::int8).optional()) == q("['null',{'type':'int','connect.type':'int8'}]"));
  CHECK(text(Schema::decimal(4, 2)) ==
        q("{'type':'bytes','scale':2,'precision':4,'connect.version':1,'connect.parameters':{'scale':'2',"
          "'connect.decimal.precision':'4'},'connect.name':'org.apache.kafka.connect.data.Decimal','logicalType':'"
          "decimal'}"));
  const Schema nested = Schema::structure({{"a b", Schema::structure({})}});
  CHECK(!AvroSchema::from_model(nested));
  CHECK(
      text(nested, {.scrub_names = true}).contains(q("'name':'a_b','type':{'type':'record','name':'ConnectDefault2'")));
  CHECK(text(nested, {.name = "k.Row", .names_from_path = true, .scrub_names = true}).contains(q("'name':'Row_a_b'")));
}

TEST_CASE("A model survives the translation to Avro and back") {
  const Schema point =
      Schema::structure({{"x", Schema(Type::int16).with_default(Value::integer(Type::int16, 1))}}).with_name("P");
  const Schema model = Schema::structure({{"p", point},
                                          {"q", point.optional()},
                                          {"m", Schema::map(Type::int32, Schema::decimal(0, 2).optional())},
                                          {"n", Schema::map(Type::boolean, Type::date)},
                                          {"t", Schema(Type::timestamp).optional().with_default(Value::timestamp(5))},
                                          {"any", Schema()}})
                           .with_name("a.Row")
                           .with_version(3)
                           .with_parameter("k", "v");
  const auto schema = AvroSchema::from_model(model).value();
  CHECK(schema->validate_defaults());
  CHECK(schema->to_model({}).value() == model);
  const std::string json =
      q("{'p':{'x':2},'q':null,'m':[[1,1.50]],'n':[[true,3]],'t':null,'any':{'a':[1,'b',null,0.5]}}");
  CHECK(decoded(schema, encoded(schema, json_decoder(model)->decode(json).value(), model), model) == json);
  const Schema with_unions = parsed(everything)->to_model({}).value();
  CHECK(AvroSchema::from_model(with_unions).value()->to_model({}).value() == with_unions);
}

TEST_CASE("A container file is reproducible and unchanged by a bad record") {
  const auto file = [](int bad_records) {
    auto writer = ContainerWriter::create(Schema::array(Type::int32), FileCodec::null).value();
    std::string out;
    CHECK(writer.append(Value::array({Value::int32(1)}), out));
    for (int i = 0; i < bad_records; ++i) CHECK(!writer.append(Value::array({Value::string("x")}), out));
    writer.flush(out);
    return out;
  };
  const std::string bytes = file(0);
  CHECK(bytes == file(1));
  const std::string marker = bytes.substr(bytes.size() - 16);
  CHECK(bytes.starts_with("Obj\1"));
  CHECK(bytes.ends_with(marker + "\2\6\2\2\0"s + marker));
}

}  // namespace
}  // namespace highwater::serde::avro
