#include "connect/runtime/config/capture_mode.h"

#include <doctest/doctest.h>

#include "connect/runtime/config/connector_classes.h"

namespace highwater::connect {
namespace {

constexpr char postgres_capture[] = "io.debezium.connector.postgresql.PostgresConnector";
constexpr char mysql_capture[] = "io.debezium.connector.mysql.MySqlConnector";

std::string obstacle_of(Properties settings, const char* type = postgres_capture) {
  settings["connector.class"] = type;
  return capture_mode(settings).value_or(CaptureMode{"no capture"}).obstacle;
}

Properties with_transform(const std::string& type) { return {{"transforms", "one"}, {"transforms.one.type", type}}; }

TEST_CASE("a source is a copy unless a setting asks for something else") {
  for (const char* type : {postgres_capture, mysql_capture}) {
    CHECK(obstacle_of({}, type).empty());
    for (const Properties& harmless : {Properties{{"skipped.operations", "none"}},
                                       {{"snapshot.mode", "when_needed"}},
                                       {{"topic.creation.default.cleanup.policy", "delete"}},
                                       with_transform("org.apache.kafka.connect.transforms.InsertHeader")})
      CHECK(obstacle_of(harmless, type).empty());
    for (const auto& [key, value] : Properties{{"highwater.copy", "false"},
                                               {"skipped.operations", "t"},
                                               {"truncate.handling.mode", "skip"},
                                               {"snapshot.mode", "NO_DATA"},
                                               {"snapshot.include.collection.list", "s.t"},
                                               {"snapshot.select.statement.overrides", "s.t"},
                                               {"event.processing.failure.handling.mode", "warn"},
                                               {"event.converting.failure.handling.mode", "skip"},
                                               {"message.key.columns", "s.t:a"},
                                               {"topic.creation.big.cleanup.policy", "compact,delete"}})
      CHECK(obstacle_of({{key, value}}, type).starts_with(key));
    for (const char* name :
         {"io.debezium.transforms.ExtractNewRecordState", "io.debezium.transforms.outbox.EventRouter"})
      CHECK(obstacle_of(with_transform(name), type).contains("transform one"));
  }
  CHECK(obstacle_of({{"highwater.copy", "true"}, {"snapshot.mode", "no_data"}}).empty());
  CHECK(obstacle_of({}, "io.debezium.connector.jdbc.JdbcSinkConnector") == "no capture");
}

TEST_CASE("a router that may merge tables makes an event stream, unless the user has considered that") {
  const auto routed = [](Properties settings) {
    settings.merge(with_transform("org.apache.kafka.connect.transforms.RegexRouter"));
    return obstacle_of(settings);
  };
  CHECK(routed({{"transforms.one.replacement", "orders"}}).contains("may merge"));
  CHECK(routed({{"transforms.one.replacement", "$3"}}).empty());
  CHECK(routed({{"transforms.one.replacement", "orders"}, {"table.include.list", "s.orders"}}).empty());
  CHECK(routed({{"transforms.one.replacement", "orders"}, {"highwater.merged.tables", "false"}}).empty());
}

TEST_CASE("a stored source keeps its mode and its formats") {
  const auto former = [](const Properties& given, const char* type = postgres_capture) {
    return find_connector_class(type)->former_defaults(given);
  };
  CHECK(former({}) == Properties{{"highwater.copy", "false"},
                                 {"include.unknown.datatypes", "false"},
                                 {"interval.handling.mode", "numeric"}});
  CHECK(former({}, mysql_capture) == Properties{{"highwater.copy", "false"}, {"enable.time.adjuster", "true"}});
  CHECK(former({{"skipped.operations", "none"}})["highwater.copy"] == "true");
  CHECK(former({{"truncate.handling.mode", "include"}})["highwater.copy"] == "true");
  CHECK(former({{"skipped.operations", "none"}, {"snapshot.mode", "initial_only"}})["highwater.copy"] == "false");
  Properties merging = with_transform("io.debezium.transforms.ByLogicalTableRouter");
  merging["skipped.operations"] = "none";
  CHECK(former(merging)["highwater.merged.tables"] == "true");
  merging["highwater.copy"] = "true";
  CHECK_FALSE(former(merging).contains("highwater.merged.tables"));
}

}  // namespace
}  // namespace highwater::connect
