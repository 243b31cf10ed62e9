// An input is a schema text. What parses must print to a text that parses to the same, and must read its own data.
#include <string>

#include "common/foundation/base/check.h"
#include "serde/avro/resolution.h"
#include "serde/avro/test_schemas.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  using serde::avro::AvroSchema;
  const auto parsed = AvroSchema::parse({reinterpret_cast<const char*>(input.data()), input.size()});
  if (!parsed) return;
  const AvroSchema& schema = **parsed;
  const auto again = AvroSchema::parse(schema.canonical());
  HW_CHECK(again && (*again)->canonical() == schema.canonical() && (*again)->normalized() == schema.normalized());
  HW_CHECK(incompatibilities(schema, **again).empty());
  static const auto other = AvroSchema::parse(serde::avro::all_types_schema).value();
  (void)incompatibilities(schema, *other);
  const std::string zeros(64, '\0');
  std::string out;
  if (const auto resolver = serde::avro::Resolver::create(schema, *other)) (void)resolver->resolve(zeros, out);
  (void)schema.from_json("{}", out, serde::JsonStyle::plain, "");
  const auto model = schema.to_model({});
  if (!model) return;
  (void)AvroSchema::from_model(*model);
  if (const auto decoder = schema.decoder(*model, {})) (void)(*decoder)->decode(zeros);
}

static std::vector<Input> seeds() {
  const std::string_view with_maps = R"({"type":"array","items":{"type":"record","name":"E","fields":[
    {"name":"key","type":{"type":"int","connect.type":"int8"},"order":"ignore"},{"name":"value","type":"float"}],
    "connect.internal.type":"MapEntry"},"connect.parameters":{"a":"b"},"connect.version":1})";
  std::vector<Input> inputs;
  for (const std::string_view text :
       {serde::avro::all_types_schema, with_maps, std::string_view(R"(["null","int"])")}) {
    inputs.emplace_back(text.begin(), text.end());
  }
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
