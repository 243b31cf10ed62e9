#include <doctest/doctest.h>
#include <fmt/core.h>

#include <array>
#include <map>
#include <random>

#include "registry/operations/configuration.h"
#include "registry/operations/deletion.h"
#include "registry/operations/registration.h"
#include "registry/operations/test_registry.h"

namespace highwater::registry {
namespace {

Json fixed(std::size_t size) {
  return Json::object({{"schema", fmt::format(R"({{"type":"fixed","name":"F","size":{}}})", size)}});
}

std::string dump(const State& state) {
  std::string text = fmt::format("{} {} {}\n", state.max_id("."), state.max_id(".x"), state.bytes());
  for (const auto& [subject, versions] : state.subjects()) {
    for (const NumberedVersion& entry : versions) text += describe_version(state, subject, entry, {})->dump() + "\n";
    text += state.effective_config(subject).dump() + state.effective_mode(subject) + "\n";
  }
  return text;
}

// The last record of each key, without tombstones.
std::string dump_after_compaction(const std::vector<Record>& log) {
  std::map<std::string, const Record*> last;
  for (const Record& record : log) last[record.key] = &record;
  TestRegistry replayed;
  for (const Record& record : log)
    if (last[record.key] == &record && record.value) REQUIRE(replayed.state.apply(record.key, record.value, 0));
  return dump(replayed.state);
}

Outcome<Json> random_operation(TestRegistry& registry, std::mt19937& random) {
  const std::string subject = std::array{"a", "b", ":.x:a"}[random() % 3];
  const Deletion deletion = random() % 2 == 0 ? Deletion::soft : Deletion::permanent;
  const int number = static_cast<int>(random() % 5) + 1;
  const State& state = registry.state;
  switch (random() % 10) {
    case 0:
    case 1:
      return registry.commit(delete_subject(state, subject, deletion));
    case 2:
    case 3:
      return registry.commit(delete_version(state, {subject, number}, deletion));
    case 4:
      return registry.commit(update_config(state, subject, Json::object({{"normalize", number > 2}})));
    case 5:
      return registry.commit(
          update_mode(state, subject, Json::object({{"mode", number == 1 ? "IMPORT" : "READWRITE"}}), Force::yes));
    default: {
      Json body = fixed(random() % 8 + 1);
      if (state.effective_mode(subject) == "IMPORT") {
        body.add("id", state.max_id(context_of(subject)) + number);
        body.add("version", number);
      }
      return registry.add(subject, body);
    }
  }
}

}  // namespace

TEST_CASE("compaction changes no answer and no id gets a second meaning") {
  for (unsigned seed = 0; seed < 10; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    TestRegistry registry;
    std::map<std::string, std::string> meanings;
    for (int step = 1; step <= 200; ++step) {
      const Json response = random_operation(registry, random).value_or(Json());
      if (response.contains("id")) {
        const auto id = fmt::format("{} {}", context_of(response["subject"].text()), response["id"].text());
        REQUIRE(meanings.emplace(id, response["schema"].text()).first->second == response["schema"].text());
      }
      if (step % 10 == 0) REQUIRE(dump_after_compaction(registry.log) == dump(registry.state));
    }
    CHECK(meanings.size() > 8);
  }
}

TEST_CASE("references that form a cycle in the topic end in an error") {
  TestRegistry registry;
  for (const auto& [own, other] : {std::pair{"A", "B"}, {"B", "A"}}) {
    const Schema schema{
        .text = fmt::format(R"({{"type":"record","name":"{}","fields":[{{"name":"f","type":"{}"}}]}})", own, other),
        .references = {{other, other, 1}}};
    REQUIRE(registry.commit(Change{{schema_record({own, 1}, own[0], schema, {}, Liveness::live)}}));
  }
  CHECK(parse_schema(registry.state, ".", *registry.state.schema(".", 'A')).error().code == Code::invalid_schema);
}

TEST_CASE("the last id and the last version number are not exceeded") {
  TestRegistry registry;
  const Schema schema{.text = R"("int")"};
  REQUIRE(registry.commit(Change{{schema_record({"a", INT32_MAX}, INT32_MAX, schema, {}, Liveness::live)}}));
  CHECK(registry.add("a", fixed(1)).error().message.contains("no version numbers"));
  CHECK(registry.add("b", fixed(1)).error().message.contains("no schema ids"));
}

TEST_CASE("a malformed record changes nothing but still reserves its id") {
  State state;
  const std::string key = schema_key({"a", 1});
  CHECK(!state.apply("", "{}", 0));
  for (const char* value : {"", "[]", "{}", R"({"id":-1})", R"({"id":7,"schemaType":"XML"})"})
    CHECK(!state.apply(key, value, 0));
  CHECK(state.subjects().empty());
  CHECK(state.max_id(".") == 7);
}

TEST_CASE("a stray record is reported and keeps nobody from registering") {
  TestRegistry registry;
  CHECK(!registry.state.apply(schema_key({"a", 1}), R"({"id":2147483647})", 0));
  CHECK(!registry.state.apply(R"({"keytype":"MODE"})", R"({"mode":"hello"})", 0));
  CHECK(!registry.state.apply(R"({"keytype":"hello"})", "{}", 0));
  CHECK(registry.add("b", fixed(1)).value()["id"] == 1);
}

TEST_CASE("configured rules from another registry do not add a version at each registration") {
  TestRegistry registry;
  const Json config = *Json::parse(R"({"overrideRuleSet":{"domainRules":[{"type":"CEL","name":"r","doc":null}]}})");
  REQUIRE(registry.commit(Change{{config_record("", config)}}));
  for (int i = 0; i < 2; ++i) CHECK(registry.add("a", fixed(1)).value()["version"] == 1);
}

TEST_CASE("configs and modes count towards the memory limit") {
  TestRegistry registry{State({.max_bytes = 10'000})};
  const auto configure = [&](int number) {
    const Json body = Json::object({{"alias", std::string(1000, 'x')}});
    return registry.commit(update_config(registry.state, std::to_string(number), body)).has_value();
  };
  int count = 0;
  while (count < 100 && configure(count)) ++count;
  CHECK(count < 10);
  REQUIRE(registry.commit(delete_config(registry.state, "0")));
  CHECK(configure(0));
}

TEST_CASE("a serialized Protobuf file is stored as text and answered in its own form") {
  TestRegistry registry;
  const Json text = schema_body("PROTOBUF", "syntax = 'proto3'; message M { int32 a = 1; }");
  const Json printed = registry.add("a", text).value()["schema"];
  const std::string serialized =
      formatted_text(registry.state, ".", *registry.state.schema(".", 1), "serialized").value();
  const Json body = schema_body("PROTOBUF", serialized);
  for (const Outcome<Json>& response : {registry.add("a", body), registry.add("b", body), registry.look_up("a", body)})
    CHECK(response.value()["schema"].text() == serialized);
  CHECK(registry.look_up("b", text).value()["schema"] == printed);
}

TEST_CASE("null removes a key of a config, or a mode") {
  TestRegistry registry;
  const auto put = [&](const char* body) { return registry.commit(update_config(registry.state, "s", json(body))); };
  REQUIRE(put("{'alias':null}"));
  CHECK(registry.log.empty());
  REQUIRE(put("{'compatibilityGroup':'major','compatibility':'FULL','normalize':true}"));
  REQUIRE(put("{'compatibilityGroup':null,'compatibility':'FORWARD','compatibilityLevel':null}"));
  CHECK(registry.state.configs().at("s") == json("{'normalize':true,'compatibilityLevel':'FORWARD'}"));
  REQUIRE(put("{'compatibility':null}"));
  CHECK(registry.state.effective_config("s")["compatibilityLevel"] == "NONE");
  for (const char* body : {"{'mode':'READONLY'}", "{'mode':null}"})
    REQUIRE(registry.commit(update_mode(registry.state, "s", json(body), Force::no)));
  CHECK(registry.state.modes().empty());
}

TEST_CASE("a changed table passes only the untouched default, and only with the same record") {
  const auto row = [](const std::string& name, const std::string& type) {
    return schema_body("AVRO", "{'type':'record','name':'" + name + "','fields':[{'name':'a','type':'" + type + "'}]}");
  };
  const auto code_for = [&](TestRegistry&& registry, const Json& next, const std::string& subject = "t") {
    REQUIRE(registry.add(subject, row("Value", "int")));
    SchemaRequest request = SchemaRequest::read(subject, next).value();
    CHECK(code_of(register_schema(registry.state, request)) == static_cast<int>(Code::incompatible));
    request.is_changed_table = true;
    return code_of(register_schema(registry.state, request));
  };
  const Json wider = row("Value", "string");
  const auto code_after = [&](const std::string& scope, const Json& config, const std::string& subject) {
    TestRegistry registry{State()};
    REQUIRE(registry.commit(update_config(registry.state, scope, config)));
    return code_for(std::move(registry), wider, subject);
  };
  constexpr int refused = static_cast<int>(Code::incompatible);
  constexpr int chosen = static_cast<int>(Code::level_is_chosen);
  CHECK(code_for({State()}, wider) == 0);
  CHECK(code_for({State()}, row("Other", "string")) == refused);
  CHECK(code_for({State()}, schema_body("JSON", "{'title':'Value'}")) == refused);
  CHECK(code_for({State({.is_level_chosen = true})}, wider) == chosen);
  const Json backward = Json::object({{"compatibility", "BACKWARD"}});
  CHECK(code_after("t", backward, "t") == chosen);
  CHECK(code_after("", backward, "t") == chosen);
  CHECK(code_after(std::string(global_scope), backward, ":.shop:t") == chosen);
  CHECK(code_after(":.shop:", backward, ":.shop:t") == chosen);
  CHECK(code_after(":.shop:", backward, "t") == 0);
  CHECK(code_after("", Json::object({{"compatibility", "FULL"}}), "t") == chosen);
  CHECK(code_after("", Json::object({{"normalize", true}}), "t") == 0);
}

TEST_CASE("qualifying a subject name twice changes nothing") {
  for (const char* name : {"", "a", ":.:a", ":.x", ":.x:", ":.x:a:b", ":.::.x:a", ":a:", ":*:a"})
    CHECK(qualify(qualify(name)) == qualify(name));
  CHECK(qualify(":.:a", ".x") == "a");
  CHECK(qualify("a", ".x") == ":.x:a");
}

}  // namespace highwater::registry
