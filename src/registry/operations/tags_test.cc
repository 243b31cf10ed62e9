#include "registry/operations/tags.h"

#include <doctest/doctest.h>
#include <fmt/core.h>

#include "registry/operations/test_registry.h"

namespace highwater::registry {
namespace {

Json tag_list(std::string_view path, std::string_view tag, std::string_view type = "sr_field") {
  return json(
      fmt::format("[{{'schemaEntity':{{'entityPath':'{}','entityType':'{}'}},'tags':['{}']}}]", path, type, tag));
}

Json tags_of(const Json& response, const std::string& wanted = "*") {
  return find_tags(Schema::read(response).value(), std::span(&wanted, 1)).value();
}

}  // namespace

TEST_CASE("a tag is added, found and removed by its path in each format") {
  const Json avro = schema_body(
      "AVRO",
      "{'type':'record','name':'A','namespace':'n','fields':[{'name':'f','type':['null',{'type':'array','items':"
      "{'type':'record','name':'B','fields':[{'name':'f','type':'string'}]}}]}]}");
  const Json schema =
      schema_body("JSON",
                  "{'type':'object','properties':{'f':{'oneOf':[{'type':'object','properties':{'g':{}}},{'type':'null'}"
                  "]},'l':{'type':"
                  "['null','array'],'items':{'properties':{'a.b':{}}}}},'definitions':{'D':{'properties':{'h':{}}}}}");
  const Json proto = schema_body(
      "PROTOBUF",
      "syntax = 'proto3'; package p; message A { message B { oneof o { string f = 1; } } map<int32, B> m = 1; }");
  const struct {
    const Json& body;
    const char *path, *type;
  } cases[] = {{avro, "n.A.f", "sr_field"},
               {avro, "n.B.f", "sr_field"},
               {avro, "n.B", "sr_record"},
               {schema, "object", "sr_record"},
               {schema, "object.f.oneof.1.object.g", "sr_field"},
               {schema, "object.l.anyof.0.array.object.a.b", "sr_field"},
               {schema, "object.definitions.D.object.h", "sr_field"},
               {proto, "A.B.f", "sr_field"},
               {proto, "A.m", "sr_field"},
               {proto, "A.B", "sr_record"}};
  for (const auto& one : cases) {
    CAPTURE(std::string(one.path));
    TestRegistry registry;
    REQUIRE(registry.add("s", one.body));
    const auto change = [&](const char* key, const Json& list) {
      return registry.commit(
          register_tagged(registry.state, {"s", serde::latest_version}, Json::object({{key, list}})));
    };
    const Json list = tag_list(one.path, "PII", one.type);
    const Json tagged = change("tagsToAdd", list).value();
    CHECK(tags_of(tagged).dump() == list.dump());
    CHECK(tags_of(tagged, "other").size() == 0);
    CHECK(change("tagsToAdd", list).value() == tagged);
    const Json untagged = change("tagsToRemove", list).value();
    CHECK(untagged["metadata"]["properties"]["confluent:version"] == "3");
    CHECK(tags_of(untagged).size() == 0);
    CHECK(code_of(change("tagsToAdd", tag_list("A.none", "PII"))) == 42201);
    CHECK(code_of(change("tagsToAdd", json("[{'tags':['PII']}]"))) == 42201);
  }
}

TEST_CASE("a change of tags keeps the rest of a Protobuf option") {
  TestRegistry registry;
  Json body = schema_body("PROTOBUF", R"(syntax = "proto3"; package p; import "confluent/meta.proto"; message A {
    string f = 1 [(confluent.field_meta) = { tags: "A" params: [{ key: "tags" value: "v" }] tags: ["B", "C"] }];
    string g = 2 [(confluent.field_meta).tags = "B", (confluent.field_meta).doc = "kept"]; })");
  Json removed = tag_list(".p.A.f", "B");
  removed.push(tag_list("A.g", "B").at(0));
  body.add("schemaTagsToRemove", removed);
  const Json added = registry.add("s", body).value();
  CHECK(tags_of(added).size() == 1);
  CHECK(tags_of(added).at(0)["tags"] == json("['A','C']"));
  CHECK(added["schema"].text().contains(R"(key: "tags")"));
  CHECK(added["schema"].text().contains(R"("kept")"));
}

TEST_CASE("tags are propagated to a new version, and never dropped in silence") {
  TestRegistry registry;
  const auto add = [&](std::string_view field, const char* key, const Json& value) {
    Json body = schema_body("JSON", fmt::format("{{'properties':{{{}}}}}", field));
    body.add(key, value);
    return registry.add("s", body);
  };
  REQUIRE(add("'a':{}", "schemaTagsToAdd", tag_list("object.a", "PII")));
  for (int i = 0; i < 2; ++i) {
    const Json next = add("'a':{},'b':{}", "propagateSchemaTags", true).value();
    CHECK(next["version"] == 2);
    CHECK(tags_of(next) == tag_list("object.a", "PII"));
  }
  CHECK(code_of(add("'renamed':{}", "propagateSchemaTags", true)) == 42201);
}

TEST_CASE("a very long name is refused instead of being repeated in every path") {
  const std::string name(max_path_bytes + 1, 'n');
  for (const Json& body : {schema_body("AVRO", "{'type':'record','name':'" + name + "','fields':[]}"),
                           schema_body("JSON", "{'properties':{'" + name + "':{}}}")})
    CHECK(code_of(tagged_entities(Schema::read(body).value())) == 42209);
}

TEST_CASE("a request for tags also merges and removes rules") {
  TestRegistry registry;
  REQUIRE(registry.add("s", json("{'schema':'\\'int\\'','ruleSet':{'domainRules':[{'name':'a','type':'CEL'}]}}")));
  const auto change = [&](const char* body) {
    return registry.commit(register_tagged(registry.state, {"s", 1}, json(body)));
  };
  const Json rules =
      change("{'rulesToMerge':{'domainRules':[{'name':'b','type':'CEL'}]},'rulesToRemove':['a']}").value()["ruleSet"];
  CHECK(rules["domainRules"].size() == 1);
  CHECK(rules["domainRules"].at(0)["name"] == "b");
  CHECK(code_of(change("{'rulesToRemove':['b'],'ruleSet':{}}")) == 42210);
  CHECK(code_of(change("{'newVersion':7}")) == 42201);
  CHECK(change("{'newVersion':3,'rulesToRemove':['b']}").value()["ruleSet"].size() == 0);
}

}  // namespace highwater::registry
