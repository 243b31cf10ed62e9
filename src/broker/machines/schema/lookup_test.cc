#include "broker/machines/schema/lookup.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "broker/machines/schema/record_names.h"

namespace highwater::schema {
namespace {

using Names = std::vector<std::string>;
using Responses = std::map<std::string, RegistryResponse>;
using records::SchemaId;

constexpr SchemaId id_seven{SchemaId::Kind::number, 0, 7};

std::string result_of(configs::ConfigMap topic, const Responses& responses, const SchemaId& id = id_seven) {
  topic.emplace("confluent.value.schema.validation", "true");
  const auto get = [&](const std::string& target) -> Result<RegistryResponse> {
    return responses.contains(target) ? responses.at(target) : RegistryResponse{404, R"({"error_code":40403})"};
  };
  const auto result = look_up(read_policy("t", topic).value_or(Policy{}), {records::RecordField::value, id}, get);
  return !result ? "failed" : *result == Registration::registered ? "yes" : "no";
}

configs::ConfigMap with_strategy(const std::string& name) {
  return {{"confluent.value.subject.name.strategy", "io.confluent.kafka.serializers.subject." + name}};
}

configs::ConfigMap in_context(const std::string& name) { return {{"confluent.schema.validation.context.name", name}}; }

}  // namespace

TEST_CASE("a topic has a policy only if it validates a field") {
  CHECK_FALSE(read_policy("t", with_strategy("RecordNameStrategy")).has_value());
  CHECK(read_policy("t", {{"confluent.key.schema.validation", " TRUE"}}) == Policy{"t", Strategy::topic_name, {}, ""});
}

TEST_CASE("an id must belong to the topic's subject, in the topic's context if it names one") {
  const std::string target = "/schemas/ids/7/subjects?subject=t-value";
  CHECK(result_of({}, {{target, {200, R"(["a","t-value"])"}}}) == "yes");
  CHECK(result_of({}, {{target, {200, R"(["t-key"])"}}}) == "no");
  CHECK(result_of({}, {}) == "no");
  const Responses elsewhere = {{target, {200, R"([":.team:t-value"])"}}};
  CHECK(result_of(in_context("default"), elsewhere) == "yes");
  CHECK(result_of(in_context("."), elsewhere) == "no");
  CHECK(result_of(in_context("team"),
                  {{"/schemas/ids/7/subjects?subject=%3A.team%3At-value", {200, R"([":.team:t-value"])"}}}) == "yes");
  CHECK(result_of({}, {{"/config/t-value", {200, R"({"alias":"u"})"}},
                       {"/schemas/ids/7/subjects?subject=u", {200, R"(["u"])"}}}) == "yes");
}

TEST_CASE("only the registry's own not-found rejects an id") {
  const std::string target = "/schemas/ids/7/subjects?subject=t-value";
  for (const RegistryResponse& response : std::vector<RegistryResponse>{
           {404, "<html>"}, {404, R"({"error_code":404})"}, {401, ""}, {403, ""}, {500, ""}, {200, "{}"}, {200, ""}})
    CHECK(result_of({}, {{target, response}}) == "failed");
  CHECK(result_of({}, {{"/config/t-value", {500, ""}}}) == "failed");
  CHECK(result_of({}, {{"/config/t-value", {403, ""}}}) == "no");
}

TEST_CASE("a GUID is looked up under each of its ids") {
  const Responses responses = {{"/schemas/guids/00000000-0000-0001-0000-000000000002/ids",
                                {200, R"([{"context":".","id":3},{"context":".b","id":4}])"}},
                               {"/schemas/ids/4/subjects?subject=%3A.b%3At-value", {200, R"([":.b:t-value"])"}}};
  CHECK(result_of({}, responses, {SchemaId::Kind::guid, 1, 2}) == "yes");
  CHECK(result_of(in_context("."), responses, {SchemaId::Kind::guid, 1, 2}) == "no");
}

TEST_CASE("the record name strategies take the subject from the schema") {
  const Responses responses = {{"/schemas/ids/7/subjects", {200, R"(["t-a.B","t-value"])"}},
                               {"/schemas/ids/7", {200, R"({"schema":"{\"name\":\"B\",\"namespace\":\"a\"}"})"}}};
  CHECK(result_of(with_strategy("TopicRecordNameStrategy"), responses) == "yes");
  CHECK(result_of(with_strategy("RecordNameStrategy"), responses) == "no");
}

TEST_CASE("record names are found in all three formats") {
  CHECK(record_names("", R"({"name":"x.B","namespace":"a"})") == Names{"x.B"});
  CHECK(record_names("AVRO", R"("string")").empty());
  CHECK(record_names("JSON", R"({"title":"T","name":"n"})") == Names{"T"});
  const std::string file = R"(syntax = "proto3"; // message No {
    option x = "message \" No {"; /* message No { */
    message A { enum E { X = 0; } message B { string message = 1; } } message/**/C{} package p.q;)";
  CHECK(record_names("PROTOBUF", file) == Names{"p.q.A", "p.q.A.B", "p.q.C"});
  for (std::size_t size = 0; size < file.size(); ++size)
    CHECK(record_names("PROTOBUF", "}" + file.substr(0, size)).size() <= 3);
}

}  // namespace highwater::schema
