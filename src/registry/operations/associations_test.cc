#include "registry/operations/associations.h"

#include <doctest/doctest.h>

#include "common/foundation/base/try.h"
#include "registry/operations/deletion.h"
#include "registry/operations/test_registry.h"

namespace highwater::registry {
namespace {

struct Associations : TestRegistry {
  Associations() { REQUIRE(add("s", schema_body("AVRO", "'int'"))); }

  Outcome<Json> put(const std::string& topic, const char* item, IfExists if_exists = IfExists::refuse) {
    const Json resource =
        Json::object({{"resourceName", topic}, {"resourceNamespace", "c"}, {"resourceId", "id-" + topic}});
    HW_ASSIGN(AssociationRequest request, AssociationRequest::read(state, resource, json(item), "."));
    request.if_exists = if_exists;
    return commit(put_associations(state, std::span(&request, 1)));
  }

  int remove(const std::string& topic, Cascade cascade) {
    return code_of(commit(delete_associations(state, find_associations(state, {.resource_name = topic}), cascade)));
  }
};

}  // namespace

TEST_CASE("weak associations share a subject, and keep it from being deleted") {
  Associations registry;
  const std::size_t bytes = registry.state.bytes();
  for (const char* topic : {"a", "a", "ab"})
    CHECK(registry.put(topic, "{'subject':'s'}").value().at(0)["lifecycle"] == "WEAK");
  CHECK(find_associations(registry.state, {.resource_name = "a", .resource_namespace = "-"}).size() == 1);
  CHECK(find_associations(registry.state, {.resource_name = "a", .resource_namespace = "other"}).empty());
  CHECK(find_associations(registry.state, {.subject = "s", .types = {"value"}, .lifecycle = "WEAK"}).size() == 2);
  CHECK(find_associations(registry.state, {.subject = "s", .types = {"key"}}).empty());
  CHECK(code_of(registry.put("a", "{'subject':'other'}")) == 40903);
  CHECK(code_of(registry.put("a", "{'subject':'other'}", IfExists::update)) == 42212);
  CHECK(code_of(registry.put("c", "{'subject':'s','lifecycle':'STRONG'}")) == 40904);
  CHECK(code_of(registry.put("c", "{'subject':'none'}")) == 40907);
  CHECK(code_of(delete_subject(registry.state, "s", Deletion::soft)) == 40904);
  CHECK(code_of(delete_version(registry.state, {"s", 1}, Deletion::soft)) == 40907);
  for (const char* topic : {"a", "ab"}) CHECK(registry.remove(topic, Cascade::yes) == 0);
  CHECK(registry.state.bytes() == bytes);
}

TEST_CASE("a strong association owns its subject, and a frozen one goes only with it") {
  Associations registry;
  REQUIRE(registry.put("a", "{'subject':'s','frozen':true}"));
  CHECK(code_of(registry.put("b", "{'subject':'s'}")) == 40905);
  CHECK(code_of(registry.put("a", "{'lifecycle':'WEAK'}", IfExists::update)) == 40908);
  CHECK(code_of(registry.put("a", "{'schema':{'schema':'\\'long\\''}}", IfExists::update)) == 40908);
  CHECK(registry.remove("a", Cascade::no) == 40908);
  CHECK(registry.remove("a", Cascade::yes) == 0);
  CHECK(registry.state.subjects().empty());
  CHECK(registry.add("s", schema_body("AVRO", "'long'")).value()["id"] == 2);
}

TEST_CASE("a malformed association is refused") {
  Associations registry;
  for (const char* item :
       {"{'subject':1}", "{'subject':'s','associationType':'header'}", "{'subject':'s','frozen':'no'}",
        "{'subject':'s','lifecycle':'x'}", "{'subject':'s','lifecycle':'WEAK','frozen':true}"})
    CHECK(code_of(registry.put("a", item)) == 42212);
  CHECK(code_of(registry.put("", "{'subject':'s'}")) == 42212);
  CHECK(code_of(registry.put("a", "{'schema':{'schema':'{'}}")) == 42201);
  CHECK(!registry.state.apply(R"({"keytype":"ASSOC"})", "{}", 0));
  CHECK(registry.state.associations().empty());
}

}  // namespace highwater::registry
