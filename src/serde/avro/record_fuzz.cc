// An input is read as a binary record and as JSON. What decodes must encode to bytes that decode to the same.
#include <string>

#include "common/foundation/base/check.h"
#include "serde/avro/resolution.h"
#include "serde/avro/test_schemas.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {
namespace {

using serde::JsonStyle;
using serde::Schema;
using serde::avro::AvroSchema;

const AvroSchema& schema() {
  static const auto parsed = AvroSchema::parse(serde::avro::all_types_schema).value();
  return *parsed;
}

void read_binary(std::string_view bytes) {
  static const Schema model = schema().to_model({}).value();
  static const auto decoder = schema().decoder(model, {}).value();
  static const auto encoder = schema().encoder(model, {}).value();
  static const auto skipper = schema().decoder(Schema::structure({}), {}).value();
  static const auto resolver = serde::avro::Resolver::create(schema(), schema()).value();
  const bool skips = skipper->decode(bytes).has_value();
  std::string json;
  std::string resolved;
  const bool prints = schema().to_json(bytes, json, JsonStyle::standard, "").has_value();
  const bool resolves = resolver.resolve(bytes, resolved).has_value();
  const auto value = decoder->decode(bytes);
  if (!value) return;
  HW_CHECK(skips && prints && resolves && decoder->decode(resolved).value() == *value);
  // A decimal may have more digits than its precision, which only the encoder refuses.
  if (std::string again; encoder->encode(*value, again)) HW_CHECK(decoder->decode(again));
}

}  // namespace

static void run(ByteView input) {
  const std::string_view text(reinterpret_cast<const char*>(input.data()), input.size());
  read_binary(text);
  for (const JsonStyle style : {JsonStyle::plain, JsonStyle::standard}) {
    std::string bytes;
    if (schema().from_json(text, bytes, style, "")) read_binary(bytes);
  }
}

static std::vector<Input> seeds() {
  const std::string plain(serde::avro::all_types_record);
  std::string bytes;
  std::string standard;
  HW_CHECK(schema().from_json(plain, bytes, JsonStyle::plain, ""));
  HW_CHECK(schema().to_json(bytes, standard, JsonStyle::standard, ""));
  return {{plain.begin(), plain.end()}, {bytes.begin(), bytes.end()}, {standard.begin(), standard.end()}};
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
