#include <doctest/doctest.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/text_format.h>

#include <memory>

#include "serde/protobuf/schema.h"
#include "serde/protobuf/test_schemas.h"
#include "serde/protobuf/wire.h"

namespace highwater::serde::protobuf {
namespace {

using namespace std::string_literals;

struct Sample {
  explicit Sample(std::string_view text = proto3_sample) : schema(ProtobufSchema::parse(text).value()) {}

  std::string bytes(std::string_view json, JsonStyle style = JsonStyle::plain) const {
    std::string out;
    const auto done = schema->from_json(json, out, style, "");
    return done ? out : done.error().text;
  }
  std::string json(std::string_view payload, JsonStyle style = JsonStyle::plain) const {
    std::string out;
    const auto done = schema->to_json(payload, out, style, "");
    return done ? out : done.error().text;
  }
  std::string read(std::string_view payload, const Schema& target, const CodecOptions& options = {}) const {
    const auto value = schema->decoder(target, options).value()->decode(payload);
    return value ? to_json(*value, target) : value.error().text;
  }
  // The bytes that libprotobuf writes for a record in the text format.
  std::string reference(const std::string& text) const {
    pb::DynamicMessageFactory factory;
    const std::unique_ptr<pb::Message> record(factory.GetPrototype(*schema->find_message(""))->New());
    REQUIRE(pb::TextFormat::ParseFromString(text, record.get()));
    return record->SerializeAsString();
  }

  std::shared_ptr<const ProtobufSchema> schema;
};

Schema optional_fields(std::vector<Field> fields) {
  for (Field& field : fields) field.schema = field.schema.optional();
  return Schema::structure(std::move(fields));
}

}  // namespace

TEST_CASE("plain JSON keeps every value, and its bytes are those of libprotobuf") {
  const Sample all;
  const std::string bytes = all.bytes(proto3_record);
  CHECK(all.json(bytes) == proto3_record);
  CHECK(all.json(all.bytes(all.json(bytes, JsonStyle::standard), JsonStyle::standard)) == proto3_record);
  CHECK(all.bytes(R"({"i32":-1,"u64":"18446744073709551615","s32":-3,"sf32":-9,"single":1.5,"freeText":"x","i64":0,
                      "numbers":[1,-2],"by_id":{"0":{}},"maybe":0,"choice":{"leaf":{}},"count":4,"at":-1,"day":"1970-01-02"})") ==
        all.reference(R"(i32: -1 u64: 18446744073709551615 s32: -3 sf32: -9 single: 1.5 free_text: "x" numbers: [1, -2]
                         by_id { key: 0 value {} } maybe: 0 leaf {} count { value: 4 } at { seconds: -1 nanos: 999000000 }
                         day { year: 1970 month: 1 day: 2 })"));
  const Sample old(proto2_sample);
  CHECK(old.bytes(proto2_record) ==
        old.reference("id: 0 Part { name: 'a' } Part {} loose: [1, 2] dense: 0.5 kind: ONE"));
  CHECK(old.json(old.bytes(proto2_record)) == proto2_record);
}

TEST_CASE("the standard style is Protobuf's JSON mapping") {
  const Sample all;
  const std::string json = all.json(all.reference("i64: 5 free_text: 'x' count { value: 3 }"), JsonStyle::standard);
  CHECK(json.starts_with(R"({"i32":0,"i64":"5","u32":0,"u64":"0",)"));
  CHECK(json.ends_with(R"("freeText":"x","raw":"","color":"RED","numbers":[],"leaves":[],"byId":{},"count":"3"})"));
  CHECK(Sample(proto2_sample).json("\x08\x01", JsonStyle::standard) == R"({"id":1,"part":[],"loose":[],"dense":[]})");
  CHECK(all.bytes(R"({"nope":1})", JsonStyle::standard).contains("nope"));
  CHECK(!all.bytes(R"({"i32":"secret"})", JsonStyle::standard).contains("secret"));
  CHECK(all.json("\x72\x05x", JsonStyle::standard) == "the t.All is malformed or truncated");
}

TEST_CASE("JSON that does not match is refused with the field") {
  const Sample all;
  CHECK(all.bytes(R"({"leaves":[{},{"colour":1}]})") == "field leaves[1].colour: t.Leaf has no such field");
  CHECK(all.bytes(R"({"word":"a","leaf":{}})") == "field leaf: oneof choice already has word");
  for (const std::string member :
       {R"("i32":2147483648)", R"("u32":-1)", R"("u64":-1)", R"("u64":18446744073709551616)", R"("i64":1.5)",
        R"("i64":"1.5")", R"("flag":1)", R"("free_text":5)", R"("raw":"*")", R"("color":"PINK")", R"("numbers":3)",
        R"("leaf":[])", R"("price":0.001)", R"("at":"soon")", R"("took":"long")", R"("count":"x")"})
    CHECK_MESSAGE(
        all.bytes("{" + member + "}").starts_with("field " + member.substr(1, member.find('"', 1) - 1) + ": "), member);
  CHECK(Sample(proto2_sample).bytes("{}") == "field id: it is required but missing");
  CHECK(Sample(proto2_sample).json("") == "field id: it is required but missing");
}

TEST_CASE("a record passes through its model unchanged") {
  const Sample all;
  const std::string bytes =
      all.reference(R"(u64: 18446744073709551615 color: 7 by_id { key: 1 value { size: 2 } } leaf { name: "n" }
    at { seconds: 1 nanos: 5000000 } day { year: 1969 month: 12 day: 31 } clock { hours: 1 } price { value: "\001" precision: 1 scale: 2 }
    count {} next { next { i32: 3 } })");
  for (const bool unwrap : {false, true}) {
    const Schema model = all.schema->to_model({.unwrap_primitives = unwrap}).value();
    const Value value = all.schema->decoder(model, {}).value()->decode(bytes).value();
    CHECK(value[*model.field_index("at")] == Value::timestamp(1005));
    CHECK(value[*model.field_index("day")] == Value::date(-1));
    CHECK(value[*model.field_index("maybe")].is_null());
    CHECK(to_json(value[0], model.fields()[0].schema) == R"({"word":null,"leaf":{"name":"n","size":0}})");
    std::string again;
    CHECK(all.schema->encoder(model, {}).value()->encode(value, again));
    CHECK(again == bytes);
  }
}

TEST_CASE("a decoder converts the fields of its target and skips the others") {
  const Sample all;
  const std::string bytes = all.reference("i32: 300 color: BLUE word: 'w' leaves { size: 1 } count { value: 2 }");
  const Schema target = optional_fields({{"I32", Schema::decimal(5, 1)},
                                         {"WORD", Type::string},
                                         {"GONE", Type::int32},
                                         {"COLOR", Type::int32},
                                         {"COUNT", Type::float64}});
  CHECK(all.read(bytes, target, {.ignore_case = true}) ==
        R"({"I32":300.0,"WORD":"w","GONE":null,"COLOR":1,"COUNT":2.0})");
  CHECK(all.read(bytes, optional_fields({{"i32", Type::int8}})) == "field i32: the number is out of range for int8");
  CHECK(all.read(bytes, optional_fields({{"leaves", Type::int32}})) == "field leaves: expected int32 but found array");
  CHECK(all.read("\x0a\x01x", optional_fields({{"name", Type::string}}), {.message = "Leaf"}) == R"({"name":"x"})");
}

TEST_CASE("fields may come in any order, several times, packed or not") {
  const Sample all;
  const Schema target = optional_fields(
      {{"i32", Type::int32}, {"numbers", Schema::array(Type::int32)}, {"word", Type::string}, {"leaf", {}}});
  const auto read = [&](const std::string& bytes) { return all.read(bytes, target); };
  CHECK(read("\x88\x01\x02" + all.reference("i32: 1 numbers: [2, 3]") + all.reference("i32: 4") +
             "\xf8\x07\x01\x0d\0\0\0\0"s) == R"({"i32":4,"numbers":[1,2,3],"word":null,"leaf":null})");
  const std::string word = all.reference("word: 'w'"), name = all.reference("leaf { name: 'n' }"),
                    size = all.reference("leaf { size: 1 }");
  CHECK(read(word + name + size).ends_with(R"("word":null,"leaf":{"name":"n","size":1}})"));
  CHECK(read(name + word + size).ends_with(R"("word":null,"leaf":{"name":"","size":1}})"));
  CHECK(read(name + word).ends_with(R"("word":"w","leaf":null})"));
  CHECK(all.read(word + name, optional_fields({{"word", Type::string}})) == R"({"word":null})");
}

TEST_CASE("malformed and deeply nested records are refused") {
  const Sample all;
  for (const std::string& bytes : {"\x08"s, "\0"s, "\x72\x05x"s, "\x0c"s, "\x0b\x14"s, "\x0f"s, "\x61\1\2"s,
                                   "\x72" + std::string(11, '\xff'), std::string(100'000, '\x0b')})
    CHECK(all.json(bytes) == "the t.All is malformed or truncated");
  CHECK(all.json("\x8a\x01\x01\x80") == "field numbers: the packed values are truncated");
  std::string deep;
  for (int i = 0; i < 1000; ++i) {
    std::string outer;
    write_tag(outer, 100000, WireType::delimited);
    write_payload(outer, {.type = WireType::delimited, .bytes = deep});
    deep = std::move(outer);
  }
  CHECK(all.json(deep).contains("nested more than 200 levels"));
}

}  // namespace highwater::serde::protobuf
