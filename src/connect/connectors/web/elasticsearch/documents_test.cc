#include "connect/connectors/web/elasticsearch/documents.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "connect/connectors/web/elasticsearch/document_ids.h"
#include "connect/connectors/web/elasticsearch/mappings.h"

namespace highwater::connect::elasticsearch {
namespace {

Record record_with(Value key, TypedValue value) {
  return {.topic = "Orders",
          .key = {.value = std::move(key)},
          .value = std::move(value),
          .origin = std::make_shared<kafka::Received>(kafka::Received{.topic = "orders", .partition = 2, .offset = 7})};
}

TypedValue sample_document() {
  return {Schema::structure({{"a\"b", Schema::map(Type::int32, Type::string)}}),
          Value::structure({Value::map({Value::int32(1), Value::string("x\ny")})})};
}

TEST_CASE("a keyed record is indexed with its offset as the external version") {
  CHECK(make_action(record_with(Value::int64(5), sample_document()), {})->lines ==
        R"({"index":{"_index":"orders","_id":"5","version_type":"external","version":7}})"
        "\n"
        R"({"a\"b":[{"key":1,"value":"x\ny"}]})"
        "\n");
}

TEST_CASE("upserts and their deletes have no version, and an ignored key gives the record's position") {
  CHECK(make_action(record_with(Value::string("k"), {}), {.upserts = true})->lines ==
        "{\"delete\":{\"_index\":\"orders\",\"_id\":\"k\"}}\n");
  CHECK(make_action(record_with({}, sample_document()), {.ignores_keys = true})->id == "orders+2+7");
}

TEST_CASE("a date is written in milliseconds only where the index reads those") {
  const Schema schema = Schema::structure({{"a", Schema::array(Type::date)}, {"b", Type::date}});
  const Record record =
      record_with(Value::int64(5), {schema, Value::structure({Value::array({Value::date(-1)}), Value::date(2)})});
  CHECK(document_of(*make_action(record, {}, {.members = {{FieldForm::Kind::milliseconds}}})).dump() ==
        R"({"a":[-86400000],"b":2})");
}

TEST_CASE("a time has all its digits, or is in milliseconds beyond the years that the server reads") {
  const auto text_of = [](const char* name, const Value& value) {
    std::string out;
    append_converted(out, value, Schema(value.type()).with_name(std::string("io.debezium.time.") + name),
                     FieldForm::Kind::time_text);
    if (!out.empty()) CHECK(is_own_time_text(Json::parse(out)->text()));
    return out;
  };
  CHECK(text_of("MicroTimestamp", Value::int64(-1)) == R"("1969-12-31T23:59:59.999999Z")");
  CHECK(text_of("NanoTimestamp", Value::int64(1)) == R"("1970-01-01T00:00:00.000000001Z")");
  CHECK(text_of("MicroTimestamp", Value::int64(9'223'372'036'825'200'000)) == R"("9223372036825200")");
  CHECK(text_of("MicroTimestamp", Value::int64(-9'223'372'036'832'400'000)) == R"("-9223372036832000")");
  CHECK(text_of("IsoDate", Value::string("1970-01-02Z")) == R"("1970-01-02T00:00:00.000000Z")");
  CHECK(text_of("ZonedTimestamp", Value::string("+10000-01-01T00:00:00Z")) == R"("253402300800000")");
  CHECK(text_of("ZonedTimestamp", Value::string("2024-01-01T00:00:00Z")).empty());
  CHECK(text_of("MicroTime", Value::int64(1)).empty());
}

TEST_CASE("milliseconds that Elasticsearch 7 misreads or refuses are written as text") {
  const auto text_of = [](std::int64_t time_ms) {
    std::string out;
    append_converted(out, Value::timestamp(time_ms), Type::timestamp, FieldForm::Kind::safe_number);
    return out;
  };
  CHECK(text_of(1000) == R"("1970-01-01T00:00:01.000Z")");
  CHECK(text_of(-1000) == R"("1969-12-31T23:59:59.000Z")");
  CHECK(text_of(-315'619'200'123) == R"("1959-12-31T23:59:59.877Z")");
  CHECK(text_of(-63'517'780'799'877) == R"("-0043-03-15T12:00:00.123Z")");
  for (const std::int64_t time_ms : {0, 999, 10'000, -10'000}) CHECK(text_of(time_ms).empty());
}

TEST_CASE("a field is added to a mapping unless that has a rule for it") {
  const Schema schema = Schema::structure({{"n", Type::int32}, {"o", Schema::structure({{"x", Type::float32}})}});
  const auto missing = [&](const char* stored) {
    return missing_mapping(*Json::parse(stored), mapping_of(schema, {}, NumberWidth::widest)).dump();
  };
  const std::string only_n = R"({"properties":{"n":{"type":"long"}}})";
  CHECK(missing(R"({"properties":{"n":{"type":"keyword"},"o":{"type":"nested"}}})") ==
        R"({"properties":{"o":{"properties":{"x":{"type":"double","ignore_malformed":true}},"type":"nested"}}})");
  CHECK(missing(R"({"dynamic":"strict"})") == "null");
  for (const char* stored : {R"({"properties":{"o":{"enabled":false}}})", R"({"properties":{"o":{"dynamic":"false"}}})",
                             R"({"properties":{"o":{"type":"flattened"}}})", R"({"runtime":{"o.x":{}}})",
                             R"({"dynamic_templates":[{"t":{"path_match":"o.*"}}]})",
                             R"({"dynamic_templates":[{"t":{"match_mapping_type":["string","double"]}}]})"})
    CHECK(missing(stored) == only_n);
}

TEST_CASE("keys of several fields have different ids") {
  const Schema pair = Schema::structure({{"a", Type::string}, {"b", Type::string}});
  std::vector<Value> parts{Value(), Value::string(std::string(600, 'x')), Value::string("\xff")};
  for (const char* text : {"", ":", "\\", "\\:", ":\\", "\\\\", "\\N", "N", "a", "a:"})
    parts.push_back(Value::string(text));
  std::set<std::string> ids;
  for (const Value& first : parts)
    for (const Value& second : parts) ids.insert(id_of_key({pair, Value::structure({first, second})}).value());
  CHECK(ids.size() == parts.size() * parts.size());
  CHECK(std::ranges::all_of(ids, [](const std::string& id) { return id.size() <= 512; }));
}

TEST_CASE("keys of several fields have the ids that 1.4.0 has stored in indexes") {
  const auto id_of = [](const Value& first, const Value& second) {
    const Schema pair = Schema::structure({{"a", first.type()}, {"b", Schema(Type::string).with_optional(true)}});
    return id_of_key({pair, Value::structure({first, second})}).value();
  };
  CHECK(id_of(Value::int32(7), Value::string("a:b\\")) == R"(7:a\:b\\)");
  CHECK(id_of(Value::bytes("\x01\xab"), Value()) == R"(01ab:\N)");
  CHECK(id_of(Value::int32(7), Value::string(std::string(600, 'x'))) ==
        R"(\Hd17852c3e6254f4f65722185c60abe359ae1d9acf6e5fcb8f03d59bf1546c942)");
}

TEST_CASE("an id survives ExtractField and a wider type") {
  const auto id_of = [](const Value& value) {
    return id_of_key({Schema::structure({{"a", value.type()}}), Value::structure({value})}).value();
  };
  CHECK(id_of(Value::string("a:b")) == "a:b");
  CHECK(id_of(Value::int32(70)) == "70");
  CHECK(id_of(Value::decimal(serde::Decimal(7000, 2))) == "70");
}

TEST_CASE("a placeholder gives way only to a value of the former document") {
  const Schema schema = Schema::structure({{"a", Type::string}, {"b", Type::string}, {"c", Type::string}});
  const Value placeholder = Value::string("p");
  const Record record =
      record_with(Value::int64(5), {schema, Value::structure({placeholder, placeholder, placeholder})});
  for (const bool upserts : {false, true}) {
    Action action = *make_action(record, {.upserts = upserts});
    action.unavailable = {"a", "b", "c"};
    fill_unavailable(action, Json::object({{"a", "long"}, {"b", "p"}}));
    CHECK(document_of(action).dump() == R"({"a":"long","b":"p","c":"p"})");
    CHECK(action.unavailable == std::vector<std::string>{"b", "c"});
    omit_unavailable(action);
    CHECK(document_of(action).dump() == R"({"a":"long"})");
  }
}

TEST_CASE("ids and index names that would fail a whole request are refused") {
  CHECK(make_action(record_with(Value::string(std::string(512, 'k')), sample_document()), {}));
  for (const Value& key : {Value(), Value::string(""), Value::string(std::string(513, 'k')), Value::string("\xff")})
    CHECK(!make_action(record_with(key, sample_document()), {}));
  CHECK(*index_name("_Logs") == "logs");
  CHECK(*index_name("..") == "dotdot");
  for (const char* topic : {"a,b", "*", "a/b", "__all", "<a>"}) CHECK(!index_name(topic));
}

TEST_CASE("each item of a response has its own outcome") {
  const Record record = record_with(Value::int64(5), sample_document());
  const auto outcome = [&](int status, const char* type, const DocumentOptions& options = {}) {
    return outcome_of(*make_action(record, options),
                      Json::object({{"status", status}, {"error", Json::object({{"type", type}})}}));
  };
  CHECK(outcome(409, "version_conflict_engine_exception") == Outcome::done);
  CHECK(outcome(409, "version_conflict_engine_exception", {.upserts = true}) == Outcome::retry);
  CHECK(outcome(429, "es_rejected_execution_exception") == Outcome::retry);
  CHECK(outcome(403, "cluster_block_exception") == Outcome::retry);
  CHECK(outcome(400, "document_parsing_exception") == Outcome::reject);
  CHECK(outcome(403, "security_exception") == Outcome::fail);
  CHECK(outcome(400, "validation_exception") == Outcome::fail);
  CHECK(outcome(400, "illegal_argument_exception") == Outcome::reject);
  for (
      const char* error :
      {R"({"type": "illegal_argument_exception", "reason": "no write index is defined for alias [a]"})",
       R"({"type": "document_parsing_exception", "caused_by": {"reason": "Limit of total fields [9] has been exceeded"}})"})
    CHECK(outcome_of(*make_action(record, {}), Json::object({{"status", 400}, {"error", *Json::parse(error)}})) ==
          Outcome::fail);
}

}  // namespace
}  // namespace highwater::connect::elasticsearch
