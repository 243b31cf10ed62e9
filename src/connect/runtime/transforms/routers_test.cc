// Debezium's routers, and Confluent's transforms that route or drop by content.
#include <doctest/doctest.h>
#include <highwater/serde/codec.h>

#include <algorithm>

#include "common/foundation/base/random.h"
#include "connect/runtime/transforms/json_expansion.h"
#include "connect/runtime/transforms/json_path.h"
#include "connect/runtime/transforms/transform.h"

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
  const auto expanded = [](std::string_view text, JsonNulls nulls = JsonNulls::keep) {
    const auto value = expand_json(text, "p", nulls);
    return value ? serde::to_json(value->value, value->schema) : "failed";
  };
  CHECK(expanded(R"({"a":[1,3000000000],"b":[{"x":[]},{"y":true,"x":[0.5]}],"c":null,"d":[]})") ==
        R"({"a":[1,3000000000],"b":[{"x":[],"y":null},{"x":[0.5],"y":true}],"c":null,"d":[]})");
  for (const char* text : {"[]", "{}", R"({"cart":1,"items":[],"note":null,"more":{},"rows":[[]],"gaps":[null]})"})
    CHECK(expanded(text) == text);
  CHECK(expanded(R"({"c":null,"d":[]})", JsonNulls::omit) == R"({"d":[]})");
  CHECK(expanded(R"({"c":null})", JsonNulls::as_bytes) == R"({"c":null})");
  for (const char* text : {"1", R"({"a":[1,"b"]})", R"({"a":[9007199254740993,0.5]})", R"({"a":99999999999999999999})"})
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

TypedValue document() {
  return {{},
          serde::json_decoder({})->decode(R"({"n":2,"x":1.5,"s":"a/b","none":null,"list":[{"k":1},{"k":5}]})").value()};
}

TEST_CASE("a JsonPath condition holds, does not hold, lacks a field, or fails") {
  const auto outcome = [](std::string_view text) -> std::string {
    const auto path = JsonPath::parse(text);
    if (!path) return "refused";
    const auto match = path->test(document());
    return !match                           ? "failed"
           : *match == JsonPath::Match::yes ? "yes"
           : *match == JsonPath::Match::no  ? "no"
                                            : "missing";
  };
  const std::map<std::string, std::vector<std::string>> cases{
      {"yes",
       {"$.s", R"($["list"][1].k)", "$[?(@.n>=2&&@.x<2)]", "$.[?(@.n == 1 || @['s'] == 'a/b' && @.n != 3)]",
        R"($[?(@.s =~ /A\/./i)])", "$.list[?(@.k in [4, 5])]", "$[?(@.none == null)]",
        "$[?(@.gone > 1 || !(@.n < 2))]"}},
      {"no",
       {"$[?(@.n > 2)]", "$[?(@.s =~ /a/)]", "$[?(@.n nin [1,2])]", "$.list[?(@.k == 2)]", "$[?(@.n == null)]",
        "$[?(@.gone > 1 && @.x <= 1)]"}},
      {"missing",
       {"$.none", "$.n.k", "$.list[2]", "$[?(@.gone != 1)]", "$[?(!@.gone)]", "$[?(@.n == 1 || @.none == 1)]"}},
      {"failed", {"$[?(@.n == '2')]", "$[?(@.n =~ /2/)]"}},
      {"refused",
       {"", "n", "$..k", "$.*", "$.list[-1]", "$.list[0:1]", "$.list.length()", "$[?(@.n = 1)]", "$[?(@.s == 'a)]",
        "$[?(@.n == @.x)]", "$[?(@.n)].s", "$[?(" + std::string(100, '!') + "@.n)]"}}};
  for (const auto& [expected, paths] : cases)
    for (const std::string& path : paths) CHECK_MESSAGE(outcome(path) == expected, path);
}

TEST_CASE("a damaged JsonPath is refused or evaluated") {
  const std::string whole = R"($.list[?(!(@['k'] in [1, "a\"", null]) || @.s =~ /a\//i && @[0] <= 1.5)])";
  Random random(1);
  int evaluated = 0;
  for (int round = 0; round < 3000; ++round) {
    const auto place = [&] { return static_cast<std::size_t>(random.between(0, std::ssize(whole) - 1)); };
    const std::string start = whole.substr(0, place());
    if (const auto path = JsonPath::parse(start + whole.substr(place()))) evaluated += path->test(document()) ? 1 : 0;
  }
  CHECK(evaluated > 20);
}

TEST_CASE("Confluent's Filter and ExtractTopic act on a field") {
  const auto apply = [](std::string_view name, const Properties& given) {
    Record record = event("c");
    record.headers.push_back({"to", {Type::string, Value::string("h")}});
    const std::string result = routed(name, given, record);
    return result.substr(0, result.find(" {"));
  };
  const auto filter = [&](const char* condition, const char* type, const char* if_missing = "fail") {
    return apply("Filter$Value",
                 {{"filter.condition", condition}, {"filter.type", type}, {"missing.or.null.behavior", if_missing}});
  };
  CHECK(filter("$.after[?(@.shard == 2)]", "include") == "shop.public.t_1");
  CHECK(filter("$.after[?(@.shard == 2)]", "exclude") == "dropped");
  CHECK(filter("$.after[?(@.shard == 3)]", "include") == "dropped");
  CHECK(filter("$.before.id", "include").contains("missing.or.null.behavior"));
  CHECK(filter("$.before.id", "exclude", "include") == "shop.public.t_1");
  CHECK(filter("$.before.id", "exclude", "exclude") == "dropped");
  CHECK(apply("ExtractTopic$Key", {{"field", "id"}}) == "e1");
  CHECK(apply("ExtractTopic$Value", {{"field", "$.after.aggregatetype"}, {"field.format", "JSON_PATH"}}) == "order");
  CHECK(apply("ExtractTopic$Header", {{"field", "to"}}) == "h");
  CHECK(apply("ExtractTopic$Value", {{"field", "gone"}, {"skip.missing.or.null", "true"}}) == "shop.public.t_1");
  CHECK(apply("ExtractTopic$Value", {{"field", "gone"}}).contains("skip.missing.or.null"));
  CHECK(apply("ExtractTopic$Value", {}).contains("not a string"));
}

}  // namespace
}  // namespace highwater::connect
