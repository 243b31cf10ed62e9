// Debezium's routers.
#include <doctest/doctest.h>
#include <highwater/serde/codec.h>

#include <algorithm>

#include "services/connect/transforms/json_expansion.h"
#include "services/connect/transforms/transform.h"

namespace highwater::connect {
namespace {

const Schema row = Schema::structure({{"id", Type::string},
                                      {"aggregatetype", Schema(Type::string).optional()},
                                      {"aggregateid", Type::int64},
                                      {"payload", Schema(Type::string).optional()},
                                      {"shard", Type::int32},
                                      {"at", Schema(Type::int64).with_name("io.debezium.time.MicroTimestamp")}})
                       .with_name("shop.public.t_1.Value")
                       .optional();
const Schema envelope =
    Schema::structure({{"before", row}, {"after", row}, {"op", Type::string}, {"ts_ms", Type::int64}})
        .with_name("shop.public.t_1.Envelope");

Record event(std::string_view operation, Value payload = Value::string(R"({"n":1})"),
             Value route = Value::string("order")) {
  const Value after = Value::structure({Value::string("e1"), std::move(route), Value::int64(7), std::move(payload),
                                        Value::int32(2), Value::int64(5'000'000)});
  return {.topic = "shop.public.t_1",
          .key = {Schema::structure({{"id", Type::string}}), Value::structure({Value::string("e1")})},
          .value = {envelope, Value::structure({{}, after, Value::string(operation), Value::int64(9)})}};
}

// Returns "TOPIC KEY VALUE", "dropped" or the error.
std::string routed(std::string_view name, const Properties& given, Record& record) {
  const auto type =
      std::ranges::find_if(transform_classes(), [&](const auto& each) { return names_class(name, each.name); });
  Config config(type->keys, given);
  const auto transform = type->create(config);
  if (!config.errors().empty()) return config.errors().begin()->second;
  const auto verdict = transform->apply(record);
  if (!verdict) return verdict.error().text;
  if (*verdict == Verdict::drop) return "dropped";
  return record.topic + " " + serde::to_json(record.key.value, record.key.schema) + " " +
         serde::to_json(record.value.value, record.value.schema);
}

std::string outbox(const Properties& given, Record record) { return routed("EventRouter", given, record); }

TEST_CASE("a new outbox row becomes its message") {
  Record record = event("c");
  CHECK(routed("EventRouter", {}, record) == R"(outbox.event.order 7 "{\"n\":1}")");
  CHECK(record.timestamp == 9);
  CHECK((record.headers.at(0).key == "id" && record.headers[0].value.value == Value::string("e1")));

  record = event("r");
  CHECK(routed("EventRouter",
               {{"table.expand.json.payload", "true"},
                {"route.topic.replacement", "${routedByValue}s"},
                {"table.field.event.timestamp", "at"},
                {"table.field.event.schema.version", "shard"},
                {"table.fields.additional.placement", "shard:partition,aggregatetype:header:type,id:envelope:event"}},
               record) == R"(orders 7 {"payload":{"n":1},"event":"e1"})");
  CHECK((record.timestamp == 5000 && record.partition == 2 && record.headers.at(1).key == "type"));
  CHECK(record.value.schema.name() == "shop.public.t_1.order.Value");
  CHECK(record.value.schema.version() == 2);
}

TEST_CASE("the outbox router drops other changes, passes heartbeats, and names a bad row") {
  for (const char* operation : {"u", "d", "t"}) CHECK(outbox({}, event(operation)) == "dropped");
  CHECK(outbox({}, {.topic = "t"}) == "dropped");
  CHECK(outbox({}, {.topic = "beat", .value = {Type::int64, Value::int64(1)}}) == "beat null 1");
  CHECK(outbox({{"debezium.op.invalid.behavior", "fatal"}}, event("u")).contains("updated"));
  CHECK(outbox({}, event("c", {}, {})).contains("route.by.field"));
  CHECK(outbox({{"table.field.event.key", "k"}}, event("c")) == "the row has no column k; see table.field.event.key");
  CHECK(outbox({{"table.fields.additional.placement", "id:footer"}}, event("c")).contains("COLUMN:PLACE"));
  CHECK(outbox({{"route.tombstone.on.empty.payload", "true"}}, event("c", Value::string(" "))).ends_with("7 null"));
  CHECK(outbox({{"table.expand.json.payload", "true"}}, event("c", Value::string("{x"))).ends_with(R"(7 "{x")"));
}

TEST_CASE("expanded JSON keeps every number, or fails") {
  const auto expanded = [](std::string_view text, bool keeps_nulls = false) {
    const auto value = expand_json(text, "p", keeps_nulls);
    return value ? serde::to_json(value->value, value->schema) : "failed";
  };
  CHECK(expanded(R"({"a":[1,3000000000],"b":[{"x":[]},{"y":true,"x":[0.5]}],"c":null,"d":[]})") ==
        R"({"a":[1,3000000000],"b":[{"x":[],"y":null},{"x":[0.5],"y":true}]})");
  CHECK(expanded(R"({"c":null})", true) == R"({"c":null})");
  for (const char* text : {"1", "[]", R"({"a":[1,"b"]})", R"({"a":[null]})", R"({"a":[9007199254740993,0.5]})",
                           R"({"a":99999999999999999999})"})
    CHECK(expanded(text) == "failed");
  std::string sparse = "[{}";
  for (int i = 0; i < 1100; ++i) sparse += R"(,{"k)" + std::to_string(i) + R"(":1})";
  CHECK(expanded(sparse + "]") == "failed");
}

TEST_CASE("the tables of one logical table share a topic and schemas, but not keys") {
  Properties given{{"topic.regex", R"((.*)\.t_\d)"}, {"topic.replacement", "$1.all-t"}};
  Record record = event("c");
  CHECK(
      routed("ByLogicalTableRouter", given, record)
          .starts_with(R"(shop.public.all-t {"id":"e1","__dbz__physicalTableIdentifier":"shop.public.t_1"} {"before)"));
  CHECK(record.key.schema.name() == "shop.public.all-t.Key");
  CHECK(record.value.schema.fields()[1].schema == row.with_name("shop.public.all-t.Value"));

  given.insert({{"key.field.name", "shard"},
                {"key.field.regex", ".*_(.)"},
                {"key.field.replacement", "$1"},
                {"schema.name.adjustment.mode", "avro"}});
  Record tombstone = event("d");
  tombstone.value = {};
  CHECK(routed("ByLogicalTableRouter", given, tombstone) == R"(shop.public.all-t {"id":"e1","shard":"1"} null)");
  CHECK(tombstone.key.schema.name() == "shop.public.all_t.Key");
  Record other{.topic = "other", .key = {Type::int32, Value::int32(1)}};
  CHECK(routed("ByLogicalTableRouter", given, other) == "other 1 null");
}

}  // namespace
}  // namespace highwater::connect
