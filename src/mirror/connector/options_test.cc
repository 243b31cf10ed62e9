#include "mirror/connector/options.h"

#include <doctest/doctest.h>
#include <highwater/admin.h>

#include <utility>

#include "mirror/inventory/acl_plan.h"

namespace highwater::connect::offset_mirror {
namespace {

Config mirror_config(Properties given) {
  given.emplace("source.cluster.bootstrap.servers", "localhost:1");
  return {mirror_keys(), given};
}

Options mirror_options(Properties given) {
  Config config = mirror_config(std::move(given));
  return Options(config);
}

}  // namespace

TEST_CASE("a failover of some topics applies to whole names, and to no others") {
  Properties given{{"mirror.state", "failover"}, {"mirror.state.topics", "orders, pay.*"}};
  for (const char* topic : {"orders", "payments"}) CHECK(mirror_options(given).wanted_of(topic) == Wanted::failover);
  for (const char* topic : {"orders-eu", "prepay"}) CHECK(mirror_options(given).wanted_of(topic) == Wanted::mirror);
  given["mirror.state.others"] = "pause";
  CHECK(mirror_options(given).wanted_of("prepay") == Wanted::pause);
  given["mirror.state"] = "pause";
  CHECK(mirror_options(given).wanted_of("prepay") == Wanted::mirror);
}

TEST_CASE("a value that would copy other records or objects than were meant is rejected") {
  const auto is_valid = [](Properties given) {
    Config config = mirror_config(std::move(given));
    validate_mirror(config);
    return config.errors().empty();
  };
  CHECK(is_valid({{"mirror.start", "0"}, {"mirror.accept.loss", "t-0@3"}, {"mirror.continue.at", R"({"t":[0,4]})"}}));
  // Left out, such a pattern would select all topics or exclude nothing.
  for (const std::string key : {"mirror.state.topics", "topics.exclude", "groups.exclude", "subjects.exclude",
                                "connectors.exclude", "config.properties.exclude"})
    CHECK_MESSAGE(!is_valid({{key, "orders("}}), key);
  for (const std::string start : {"-1", "-2", "now", "1.5"}) CHECK_MESSAGE(!is_valid({{"mirror.start", start}}), start);
  for (const std::string ends : {"[1]", R"({"t":1})", R"({"t":[-1]})", R"({"t":["1"]})"})
    CHECK_MESSAGE(!is_valid({{"mirror.continue.at", ends}}), ends);
  CHECK_FALSE(is_valid({{"mirror.accept.loss", "t-0"}}));
  CHECK_FALSE(is_valid({{"source.schema.registry.url", "http://localhost:1"}}));
}

TEST_CASE("by default, the topics of the services stay behind, and the groups of sinks follow") {
  const Options options = mirror_options({});
  for (const char* topic : {"orders", "_private", "connect-orders"}) CHECK(options.topics.matches(topic));
  for (const char* topic :
       {"__consumer_offsets", "_schemas", "connect-offsets", "connect-config", "mm2-status.A.internal"})
    CHECK(options.topics.excludes(topic));
  const mirroring::NameFilter groups(mirror_config({}), "groups");
  CHECK(groups.matches("connect-sink"));
  CHECK(groups.excludes("console-consumer-1"));
}

TEST_CASE("only the ACLs of the selected topics and groups are copied") {
  using kafka::Acl;
  const mirroring::NameFilter groups(mirror_config({{"groups", "app.*"}, {"groups.exclude", "app-local"}}), "groups");
  const auto applies = [&](const Acl& acl) { return mirroring::acl_applies(acl, {"orders", "pay"}, groups); };
  for (const char* name : {"orders", "*"}) CHECK(applies({.name = name}));
  for (const char* name : {"order", "orders-eu"}) CHECK_FALSE(applies({.name = name}));
  for (const char* prefix : {"o", "pay"}) CHECK(applies({.name = prefix, .pattern = Acl::Pattern::prefixed}));
  for (const char* prefix : {"*", "orders-", "z"})
    CHECK_FALSE(applies({.name = prefix, .pattern = Acl::Pattern::prefixed}));
  CHECK(applies({.resource = Acl::Resource::group, .name = "app-1"}));
  for (const char* name : {"app-local", "orders"})
    CHECK_FALSE(applies({.resource = Acl::Resource::group, .name = name}));
  for (const Acl::Resource resource : {Acl::Resource::cluster, Acl::Resource::user, Acl::Resource::delegation_token})
    CHECK_FALSE(applies({.resource = resource, .name = "*"}));
}

}  // namespace highwater::connect::offset_mirror
