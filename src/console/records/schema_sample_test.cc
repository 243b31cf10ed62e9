#include "console/records/schema_sample.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "toolkit/records/record_text.h"

namespace highwater::console {
namespace {

// Also requires that Produce accepts it.
Json accepted_sample(serde::Format format, std::string_view text) {
  const serde::ParsedSchemaPtr schema = serde::ParsedSchema::parse(format, text).value();
  const std::string sample = sample_of(*schema, 1'709'294'400'000);
  const auto bytes = decoding::encode_by_schema({.id = 1, .schema = schema}, sample);
  INFO(sample, " ", bytes ? "" : bytes.error().text);
  REQUIRE(bytes.has_value());
  return Json::parse(sample).value();
}

}  // namespace

TEST_CASE("the sample of an Avro schema fills every type, and ends where a type contains itself") {
  const Json sample = accepted_sample(serde::Format::avro, R"({"type": "record", "name": "Order", "fields": [
    {"name": "id", "type": {"type": "string", "logicalType": "uuid"}},
    {"name": "note", "type": ["null", "string"], "default": null},
    {"name": "state", "type": {"type": "enum", "name": "State", "symbols": ["PLACED", "PAID"]}},
    {"name": "at", "type": {"type": "long", "logicalType": "timestamp-micros"}},
    {"name": "day", "type": {"type": "int", "logicalType": "date"}},
    {"name": "time", "type": {"type": "int", "logicalType": "time-millis"}},
    {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 2, "scale": 2}},
    {"name": "hash", "type": {"type": "fixed", "name": "Hash", "size": 4}},
    {"name": "raw", "type": "bytes"}, {"name": "rate", "type": "float"}, {"name": "gift", "type": "boolean"},
    {"name": "either", "type": ["long", "string"]},
    {"name": "tags", "type": {"type": "map", "values": {"type": "array", "items": "string"}}},
    {"name": "parent", "type": ["null", "Order"]}, {"name": "parts", "type": {"type": "array", "items": "Order"}}]})");
  CHECK(sample["note"].text() == "text");
  CHECK(sample["state"].text() == "PLACED");
  CHECK(sample["at"].text().starts_with("2024-03-01T12:00:00"));
  CHECK(sample["day"].text() == "2024-03-01");
  CHECK(sample["tags"].dump() == R"({"key":["text"]})");
  CHECK(sample["parent"].is_null());
  CHECK(sample["parts"].dump() == "[]");
  for (const char* primitive : {R"("string")", R"("bytes")", R"("long")"})
    accepted_sample(serde::Format::avro, primitive);
}

TEST_CASE("the sample of a JSON schema follows references, choices, formats and limits") {
  const Json sample = accepted_sample(serde::Format::json_schema, R"({"type": "object", "additionalProperties": false,
    "definitions": {"name": {"type": "string", "minLength": 6}}, "required": ["name"], "properties": {
    "name": {"$ref": "#/definitions/name"}, "code": {"type": "string", "maxLength": 2}, "never": false,
    "kind": {"enum": ["a", "b"]}, "sku": {"type": "string", "pattern": "^s-", "examples": ["s-1"]},
    "at": {"type": "string", "format": "date-time"}, "mail": {"type": ["null", "string"], "format": "email"},
    "count": {"type": "integer", "exclusiveMinimum": 0},
    "share": {"type": "number", "exclusiveMinimum": 0, "exclusiveMaximum": 1},
    "note": {"oneOf": [{"type": "null"}, {"type": "boolean"}]},
    "both": {"allOf": [{"properties": {"a": {"const": 1}}}, {"properties": {"b": {"type": "number", "maximum": -2}}}]},
    "pair": {"type": "array", "minItems": 2, "items": {"type": "integer"}},
    "parent": {"$ref": "#"}, "parts": {"type": "array", "items": {"$ref": "#"}}}})");
  CHECK(sample == Json::parse(R"({"name": "textxx", "code": "te", "kind": "a", "sku": "s-1", "count": 1, "share": 0.5,
    "at": "2024-03-01T12:00:00.000Z", "mail": "name@example.com", "note": false, "both": {"a": 1, "b": -2},
    "pair": [0, 0], "parts": []})")
                      .value());
}

TEST_CASE("the sample of a Protobuf message has one case of a oneof") {
  const Json sample = accepted_sample(serde::Format::protobuf, R"(syntax = "proto3";
    import "google/protobuf/timestamp.proto"; import "google/protobuf/any.proto";
    import "google/protobuf/struct.proto"; import "google/protobuf/wrappers.proto";
    import "google/protobuf/duration.proto";
    message Order {
      enum State { PLACED = 0; PAID = 1; }
      message Item { string sku = 1; uint64 count = 2; }
      string id = 1; State state = 2; repeated Item items = 3; map<string, double> rates = 4;
      oneof payment { string card = 5; string iban = 6; }
      google.protobuf.Timestamp at = 7; Order parent = 8; repeated Order parts = 9; bytes raw = 10; bool gift = 11;
      google.protobuf.Any any = 12; google.protobuf.Struct more = 13; google.protobuf.StringValue note = 14;
      google.protobuf.Duration wait = 15;
    })");
  CHECK(sample["state"].text() == "PLACED");
  CHECK(sample["items"].at(0)["sku"].text() == "text");
  CHECK(sample["items"].at(0).contains("count"));
  CHECK(sample["card"].text() == "text");
  CHECK(sample["iban"].is_null());
  CHECK(sample["at"].text().starts_with("2024-03-01T12:00:00"));
}

TEST_CASE("a sample is small even if its schema has only huge or endless records") {
  std::string doubling = R"({"$ref": "#/definitions/0", "definitions": {"40": {"type": "string"})";
  for (int i = 0; i < 40; ++i)
    doubling += fmt::format(
        R"(, "{}": {{"type": "array", "minItems": 99999, "items": {{"$ref": "#/definitions/{}"}}}})", i, i + 1);
  const std::pair<serde::Format, std::string> schemas[] = {
      {serde::Format::json_schema, doubling + "}}"},
      {serde::Format::avro,
       R"({"type": "record", "name": "A", "fields": [{"name": "a", "type": "A"}, {"name": "b", "type": "A"}]})"}};
  for (const auto& [format, text] : schemas)
    CHECK(sample_of(*serde::ParsedSchema::parse(format, text).value(), 0).size() < 200'000);
}

}  // namespace highwater::console
