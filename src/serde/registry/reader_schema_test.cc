#include "serde/registry/reader_schema.h"

#include <doctest/doctest.h>
#include <highwater/serde/serializer.h>

#include "serde/plain/exact_nulls.h"

namespace highwater::serde {
namespace {

// A SQL source has only names and types.
Schema without_attributes(const Schema& schema) {
  if (schema.type() == Type::array) return Schema::array(without_attributes(schema.element())).optional();
  if (schema.type() == Type::map) return Schema::map(schema.key(), without_attributes(schema.value())).optional();
  if (schema.type() != Type::structure) return Schema(schema.type()).optional();
  std::vector<Field> fields;
  for (const Field& field : schema.fields()) fields.push_back({field.name, without_attributes(field.schema)});
  return Schema::structure(std::move(fields)).optional();
}

// The JSON of a record that was written with one schema, as a reader of the other gets it. Or the error.
std::string read_as(Format format, const std::string& reader, const std::string& writer, std::string_view json) {
  const auto registry = MemoryRegistry::create();
  const ParsedSchemaPtr own = registry->import("t-value", {format, reader}).value().schema;
  const std::string bytes = serialize_json(registry->import("t-value", {format, writer}).value(), json).value();
  const Schema target = without_attributes(own->to_model().value());
  const auto value =
      Deserializer(registry, {.target = target, .reader = own, .codec = {.lenient = true}}).decode(bytes);
  return value ? to_json(*value, target) : value.error().text;
}

std::string record_of(const std::string& fields, const std::string& name = "R") {
  return R"({"type":"record","name":")" + name + R"(","fields":[)" + fields + "]}";
}

std::string read_avro(const std::string& reader, const std::string& writer, std::string_view json) {
  return read_as(Format::avro, record_of(reader), record_of(writer), json);
}

std::string read_proto(const std::string& reader, const std::string& writer, std::string_view json) {
  const std::string start = "syntax = 'proto3'; message M { ";
  return read_as(Format::protobuf, start + reader + "}", start + writer + "}", json);
}

TEST_CASE("a reader of Avro gets its defaults for the fields that a record lacks, at any depth") {
  const std::string a = R"({"name":"a","type":"int"})";
  const std::string more =
      a + R"(,{"name":"b","type":{"type":"array","items":"int"},"default":[1]},)" + R"({"name":"c","type":"int"})";
  CHECK(read_avro(more, a, R"({"a":7})") == R"({"a":7,"b":[1],"c":null})");
  const auto nested = [](const std::string& fields) {
    return R"({"name":"n","type":["null",{"type":"map","values":)" + record_of(fields, "N") + "}]}";
  };
  CHECK(read_avro(nested(more), nested(a), R"({"n":{"k":{"a":7}}})") == R"({"n":{"k":{"a":7,"b":[1],"c":null}}})");
  const std::string nullable = R"({"name":"b","type":["int","null"],"default":1})";
  CHECK(read_avro(nullable, a + "," + nullable, R"({"a":7,"b":null})") == R"({"b":null})");
  CHECK(read_as(Format::avro, record_of(more), record_of(a, "Other"), R"({"a":7})") == R"({"a":7,"b":null,"c":null})");
}

TEST_CASE("an Avro alias finds a renamed field in older and in newer records") {
  const std::string before = R"({"name":"cents","type":"int"})";
  const std::string after = R"({"name":"amount","type":"long","aliases":["cents"],"default":5})";
  CHECK(read_avro(after, before, R"({"cents":10})") == R"({"amount":10})");
  CHECK(read_avro(before, after, R"({"amount":20})") == R"({"cents":20})");
  CHECK(read_avro(after + "," + before, before, R"({"cents":10})") == R"({"amount":5,"cents":10})");
}

TEST_CASE("an Avro value is promoted to the reader's type or branch") {
  const auto field = [](const std::string& type) { return R"({"name":"v","type":)" + type + "}"; };
  CHECK(read_avro(field(R"("double")"), field(R"("int")"), R"({"v":3})") == R"({"v":3.0})");
  for (const char* written : {R"("int")", R"(["int","string"])"})
    CHECK(read_avro(field(R"(["null","long","string"])"), field(written), R"({"v":3})") ==
          R"({"v":{"long":3,"string":null}})");
}

TEST_CASE("an Avro time has the reader's unit") {
  const auto time = [](const std::string& unit) {
    return R"({"name":"t","type":["null",{"type":"long","logicalType":"timestamp-)" + unit + R"("}]})";
  };
  CHECK(read_avro(time("micros"), time("millis"), R"({"t":5})") == R"({"t":5000})");
  CHECK(read_avro(time("micros"), time("nanos"), R"({"t":-1})") == R"({"t":-1})");
  CHECK(read_avro(time("millis"), time("micros"), R"({"t":5000})") == R"({"t":5})");
  CHECK(read_avro(time("micros"), R"({"name":"t","type":"long"})", R"({"t":5})") == R"({"t":5})");
  CHECK(read_avro(time("nanos"), time("millis"), R"({"t":9000000000000000})").contains("out of range"));
}

TEST_CASE("a reader of Protobuf finds fields and constants by number") {
  CHECK(read_proto("int32 amount = 1; int32 n = 2; optional int32 o = 3;", "int32 cents = 1;", R"({"cents":10})") ==
        R"({"amount":10,"n":0,"o":null})");
  CHECK(read_proto("int32 a = 1; int32 b = 2;", "int32 b = 1; int32 a = 2;", R"({"a":1,"b":2})") == R"({"a":2,"b":1})");
  CHECK(read_proto("map<string, A> m = 1; message A { int32 x = 4; }",
                   "map<string, B> n = 1; message B { int32 y = 4; }",
                   R"({"n":{"k":{"y":1}}})") == R"({"m":{"k":{"x":1}}})");
  CHECK(read_proto("repeated E e = 1; enum E { A = 0; B = 1; }", "repeated E e = 1; enum E { A = 0; X = 1; Y = 2; }",
                   R"({"e":["X","Y"]})") == R"({"e":["B","Y"]})");
  CHECK(read_proto("oneof o { int32 a = 1; string b = 2; }", "string c = 2;", R"({"c":"x"})") ==
        R"({"o_0":{"a":null,"b":"x"}})");
}

TEST_CASE("a Protobuf field may change its type, but no number is cut") {
  CHECK(read_proto("bool v = 1;", "int32 v = 1;", R"({"v":2})") == R"({"v":true})");
  CHECK(read_proto("repeated string v = 1;", "string v = 1;", R"({"v":"x"})") == R"({"v":["x"]})");
  CHECK(read_proto("optional int32 v = 1;", "int32 v = 1;", R"({"v":0})") == R"({"v":0})");
  CHECK(read_proto("int32 v = 1;", "int64 v = 1;", R"({"v":4294967297})").contains("out of range"));
  CHECK(read_proto("int64 v = 1;", "uint64 v = 1;", R"({"v":18446744073709551615})").contains("out of range"));
}

TEST_CASE("Protobuf fields that a converter has numbered by position are found by name") {
  CHECK(read_proto("int32 a = 1; int32 b = 2; int32 c = 3;", "int32 a = 1; int32 c = 2;", R"({"a":1,"c":3})") ==
        R"({"a":1,"b":null,"c":3})");
}

TEST_CASE("without an id, the reader's schema is the newest that has the most of its fields") {
  const auto registry = MemoryRegistry::create();
  std::vector<RegisteredSchema> versions;
  for (const char* fields :
       {R"({"name":"a","type":"int"})", R"({"name":"a","type":"long"})", R"({"name":"b","type":"int"})"})
    versions.push_back(registry->import("s", {Format::avro, record_of(fields)}).value());
  ReaderSearch search{"s", Format::avro, std::nullopt, Schema::structure({{"A", Type::int64}, {"Z", Type::int64}}), {}};
  CHECK(find_reader_schema(*registry, search).value() == versions[1].schema);
  search.id = versions[0].id;
  CHECK(find_reader_schema(*registry, search).value() == versions[0].schema);
  CHECK(find_reader_schema(*registry, {"none", Format::avro, 99, {}, {}}).value() == nullptr);
}

TEST_CASE("Protobuf keeps null lists and null items on request") {
  const Schema list = Schema::array(Schema(Type::int32).optional()).optional();
  const Schema row = Schema::structure({{"v", list.with_parameter(std::string(exact_nulls_parameter), "true")}});
  const auto registry = MemoryRegistry::create();
  for (const char* json : {R"({"v":null})", R"({"v":[]})", R"({"v":[null]})", R"({"v":[0,null,2,null]})"}) {
    std::string bytes;
    REQUIRE(Serializer(registry, {.format = Format::protobuf})
                .serialize("t", row, json_decoder(row)->decode(json).value(), bytes));
    CHECK(to_json(Deserializer(registry).decode(bytes).value(), row) == json);
  }
}

}  // namespace
}  // namespace highwater::serde
