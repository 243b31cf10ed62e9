#include "common/protocol/records/schema_collector.h"

#include <doctest/doctest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_validation.h"

namespace highwater::records {
namespace {

using Field = std::optional<std::string>;
struct Sample {
  Field key;
  Field value;
  std::vector<std::pair<std::string, Field>> headers = {};
};

constexpr SchemaTerms both_fields{.checks_keys = true, .checks_values = true};
constexpr SchemaTerms values_only{.checks_values = true};
constexpr const char* guid_text = "61626364-6566-6768-696a-6b6c6d6e6f70";
constexpr const char* guid_bytes = "\1abcdefghijklmnop";

std::string with_id(int id) { return {'\0', '\0', '\0', static_cast<char>(id >> 8), static_cast<char>(id), 'x'}; }

Nullable nullable(const Field& field) { return field ? Nullable::of(as_bytes(*field)) : Nullable::none(); }

// The ids, or else the index and message of each rejected record.
std::string outcome(const std::vector<Sample>& samples, const SchemaTerms& terms, Codec codec, std::size_t padding) {
  BatchBuilder builder({.codec = codec});
  const std::string filler(padding, 'p');
  for (const Sample& sample : samples) {
    std::vector<Header> headers = {{as_bytes(std::string_view("filler")), Nullable::of(as_bytes(filler))}};
    for (const auto& [name, value] : sample.headers) headers.push_back({as_bytes(name), nullable(value)});
    builder.append({.timestamp = 5, .key = nullable(sample.key), .value = nullable(sample.value), .headers = headers});
  }
  const std::vector<std::uint8_t> batch = builder.finish();
  BatchValidation validation(batch, {}, {.partition = "t-0", .schemas = terms});
  while (validation.step(1) == Progress::more) {
  }
  std::string text;
  for (const SchemaUse& use : validation.verdict().schemas)
    text += std::string(name_of(use.field)) + " " + use.id.text() + ";";
  for (const RecordIssue& issue : validation.verdict().record_issues)
    text += std::to_string(issue.batch_index) + issue.message.substr(issue.message.find(':')) + ";";
  CHECK(validation.verdict().schema_issues == validation.verdict().record_issues.size());
  return text;
}

// A compressed record that exceeds the window is read field by field.
void check_outcome(const std::vector<Sample>& samples, const SchemaTerms& terms, const std::string& expected) {
  for (const Codec codec : {Codec::none, Codec::gzip, Codec::snappy, Codec::lz4, Codec::zstd})
    for (const std::size_t padding : {0U, 40'000U}) CHECK(outcome(samples, terms, codec, padding) == expected);
}

}  // namespace

TEST_CASE("the distinct schema ids of the checked fields are listed, and null fields need none") {
  const std::vector<Sample> samples = {
      {with_id(1), with_id(2)}, {with_id(1), {}}, {{}, with_id(3)}, {{}, with_id(2)}, {{}, guid_bytes}};
  check_outcome(samples, both_fields, std::string("key 1;value 2;value 3;value ") + guid_text + ";");
  check_outcome({{"plain", with_id(2)}}, values_only, "value 2;");
  check_outcome({{"plain", "plain"}}, {}, "");
}

TEST_CASE("every record without a schema id or with a refused one is named") {
  check_outcome({{{}, ""}, {{}, with_id(1)}, {{}, std::string(4, '\0')}, {"plain", with_id(1)}, {{}, "\1short"}},
                both_fields,
                "0: its value has no schema id;2: its value has no schema id;3: its key has no schema id;"
                "4: its value has no schema id;");
  const RefusedSchema refused[] = {{{RecordField::value, {SchemaId::Kind::number, 0, 2}}, "no"}};
  check_outcome({{with_id(2), with_id(1)}, {{}, with_id(2)}, {{}, with_id(2)}}, {true, true, refused}, "1: no;2: no;");
}

TEST_CASE("the last schema id header with the exact name takes the place of the prefix") {
  const std::string name = "__value_schema_id";
  check_outcome({{"k", "v", {{name, with_id(9)}, {name, guid_bytes}, {"__key_schema_id", with_id(4)}}}}, both_fields,
                std::string("key 4;value ") + guid_text + ";");
  check_outcome({{{}, with_id(1), {{name, with_id(9)}, {name, {}}, {name + "s", with_id(8)}}}}, values_only,
                "value 1;");
  check_outcome({{{}, {}, {{name, "bad"}}}, {{}, with_id(1), {{name, "bad"}}}, {{}, with_id(1)}}, values_only,
                "1: its value has no schema id;");
}

TEST_CASE("a schema id is found wherever the window of a long record ends") {
  for (std::size_t size = 49'120; size < 49'160; ++size) {
    const std::vector<Sample> samples = {{std::string(size, 'k'), guid_bytes}};
    CHECK(outcome(samples, values_only, Codec::zstd, 0) == std::string("value ") + guid_text + ";");
  }
}

TEST_CASE("a batch has a bounded number of schema ids") {
  std::vector<Sample> samples;
  for (int id = 0; id <= 500; ++id) samples.push_back({{}, with_id(id)});
  CHECK(outcome(samples, values_only, Codec::none, 0) == "500: its batch has more than 500 different schema ids;");
}

}  // namespace highwater::records
