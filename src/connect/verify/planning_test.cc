#include "connect/verify/planning.h"

#include <doctest/doctest.h>

#include "connect/verify/capture_rules.h"
#include "connect/verify/comparison/rows.h"

namespace highwater::connect::verify {
namespace {

using comparison::Kind;
using TestColumns = std::vector<comparison::Column>;

struct EmptyTable final : comparison::Table {
  TaskResult<> scan(std::span<const std::size_t>, const comparison::OnRow&) override { return {}; }
};

struct PlainTarget final : Target {
  Result<std::vector<Landing>> landings(const Record&) override { return {}; }
  TaskResult<std::shared_ptr<comparison::Table>> open(const std::string&) override { return nullptr; }
  TaskResult<std::string> full_name(const std::string& table) override { return table; }
};

std::shared_ptr<comparison::Table> table_with(TestColumns columns) {
  auto table = std::make_shared<EmptyTable>();
  table->name = "t";
  table->columns = std::move(columns);
  return table;
}

TypedValue struct_of(const std::vector<std::pair<std::string, Value>>& members) {
  std::vector<serde::Field> fields;
  std::vector<Value> values;
  for (const auto& [name, value] : members) {
    fields.push_back({name, Schema(Type::string).optional()});
    values.push_back(value);
  }
  return {Schema::structure(std::move(fields)), Value::structure(std::move(values))};
}

// The first column is the key. Each lands under its own name, and deletes arrive.
Trace trace_of(const TestColumns& columns, const Target& target) {
  Trace trace{.sample = {.table = table_with(columns), .key = {0}, .sends_changes = true}, .target = &target};
  Landing landing{"t"};
  std::vector<std::pair<std::string, Value>> members;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    trace.sample.columns.emplace_back();
    members.emplace_back(columns[i].name, Marker{i}.value());
    landing.columns.push_back({columns[i].name, Marker{i}.value(), i == 0});
  }
  trace.sample.probe.write = {.value = struct_of(members)};
  trace.sample.probe.removal.emplace_back();
  trace.writes = {landing};
  trace.removals = {{"t", true}};
  return trace;
}

TestColumns order_columns() { return {{"id", {Kind::integer}}, {"note", {Kind::text}}, {"at", {Kind::timestamp}}}; }

Planned planned_for(const Trace& trace, const TestColumns& copy = order_columns()) {
  return make_plan({&trace, 1}, table_with(copy)).value();
}

repair::Obstacles obstacles_for(const Trace& trace, const TestColumns& copy = order_columns()) {
  const Planned planned = planned_for(trace, copy);
  return repair_obstacles(planned.plan, 0, planned.layouts[0], *trace.target);
}

}  // namespace

TEST_CASE("columns are paired by name, and those of unrelated types are doubtful") {
  const PlainTarget target;
  const comparison::Plan plan =
      planned_for(trace_of(order_columns(), target), {{"AT", {Kind::bits, "bit"}}, {"id", {Kind::decimal}}}).plan;
  CHECK(plan.key_count == 1);
  CHECK(plan.can_look_up);
  CHECK(plan.copy.fields[0].column == 1);
  CHECK(!plan.copy.fields[1].column);
  CHECK(plan.copy.fields[2].column == 0);
  CHECK(plan.columns[2].doubt.ends_with("bit in the copy"));
  CHECK((plan.doubt + plan.keeps_deleted + plan.deletes_missing).empty());
}

TEST_CASE("deletes that a pipeline drops on purpose are told from those that it misses") {
  PlainTarget target;
  Trace trace = trace_of(order_columns(), target);
  trace.removals.clear();
  target.deletes_missing = "it takes none";
  CHECK(planned_for(trace).plan.keeps_deleted.empty());
  CHECK(planned_for(trace).plan.deletes_missing == "it takes none");
  trace.sample.probe.removal.clear();
  CHECK(planned_for(trace).plan.keeps_deleted == "a transform drops deletes");

  CHECK(dropped_changes("t", "").keeps_deleted.empty());
  CHECK(dropped_changes("t", "d").keeps_deleted == "the publication leaves out deletes");
  CHECK(dropped_changes("d", "").keeps_deleted == "skipped.operations leaves out deletes");
  CHECK(dropped_changes("t", "d").doubt.empty());
  CHECK(dropped_changes("", "u").doubt == "the publication leaves out inserts or updates");
}

TEST_CASE("tables with different keys have no common plan") {
  const PlainTarget target;
  const std::vector traces{trace_of(order_columns(), target), trace_of({{"code", {Kind::text}}}, target)};
  CHECK(!make_plan(traces, table_with(order_columns())));
}

TEST_CASE("a repair is refused if the sink could not write its rows") {
  PlainTarget target;
  Trace trace = trace_of(order_columns(), target);
  CHECK((obstacles_for(trace).to_rows + obstacles_for(trace).to_keys).empty());
  CHECK(obstacles_for(trace, {}).to_rows == "the sink does not create tables; create t");
  CHECK(obstacles_for(trace, {{"id", {Kind::integer}}}).to_rows ==
        "the sink does not add columns; add one for note to t");
  target.creates_tables = target.adds_columns = true;
  CHECK(obstacles_for(trace, {}).to_rows.empty());
  CHECK(obstacles_for(trace, {{"id", {Kind::integer}}}).to_rows.empty());
  trace.sample.key.clear();
  CHECK(obstacles_for(trace).to_rows == "t has no key");
  target.refuses_repeats = "it inserts";
  CHECK(obstacles_for(trace).to_rows == "it inserts, so it cannot accept the rows that a repair sends again");
}

TEST_CASE("a key that the records do not keep cannot name a row") {
  const PlainTarget target;
  for (const Kind kind : {Kind::float32, Kind::zoned_time, Kind::interval}) {
    const TestColumns columns{{"id", {kind}}};
    const repair::Obstacles obstacles = obstacles_for(trace_of(columns, target), columns);
    CHECK(obstacles.to_rows.empty());
    CHECK(!obstacles.to_keys.empty());
  }
}

TEST_CASE("a record gives its key and values in the texts of the comparison") {
  const PlainTarget target;
  const RecordLayout layout = planned_for(trace_of(order_columns(), target)).layouts[0];
  using Values = std::map<std::string, std::optional<std::string>>;
  Record record{.value = struct_of({{"id", Value::int32(7)}, {"note", Value()}, {"at", Value::int64(1'500'000)}})};
  CHECK(comparison::split_key(key_of_record(record, layout).value_or("")) == comparison::Key{"7"});
  CHECK(values_of_record(record, layout) == Values{{"note", std::nullopt}, {"at", "1970-01-01 00:00:01.5"}});
  record.value = struct_of({{"note", Value::string("__debezium_unavailable_value")}});
  CHECK(!key_of_record(record, layout));
  CHECK(values_of_record(record, layout).empty());
}

TEST_CASE("an event of another table or connector in the same topic is told apart") {
  const TypedValue block = struct_of({{"connector", Value::string("mysql")},
                                      {"name", Value::string("eu")},
                                      {"db", Value::string("shop")},
                                      {"table", Value::string("t_1")}});
  const TypedValue event{Schema::structure({{"source", block.schema}}), Value::structure({block.value})};
  CHECK(may_be_from(event, "eu", "shop", "t_1"));
  CHECK_FALSE(may_be_from(event, "us", "shop", "t_1"));
  CHECK_FALSE(may_be_from(event, "eu", "other", "t_1"));
  CHECK_FALSE(may_be_from(event, "eu", "shop", "t_2"));
  CHECK(may_be_from(block, "us", "shop", "t_2"));
}

TEST_CASE("a request names its table, keys and sink") {
  const TestColumns columns{{"id", {Kind::integer}}, {"tag", {Kind::bytes}}};
  const std::vector<comparison::Key> keys{{"7", "\x01\xff"}};
  CHECK(
      repair_request("s", "t", columns, keys, "copy").dump() ==
      R"({"data-collections":["\"s\".\"t\""],"repair":"copy","keys":{"columns":["id","tag"],"values":[["7","\\x01ff"]]}})");
  CHECK(!repair_request("s", "t", columns, {}, "copy").contains("keys"));
}

TEST_CASE("the loss of months and zones names the setting that avoids it") {
  CHECK(postgres_loss({Kind::interval, "interval", true}, "numeric")
            .ends_with("add _interval to the source's highwater.text.types"));
  CHECK(postgres_loss({Kind::interval, "interval"}, "string").empty());
  CHECK(postgres_loss({Kind::zoned_time, "timetz"}, "string").starts_with("the time zone"));
  CHECK(postgres_loss({Kind::time, "time"}, "numeric").empty());
}

}  // namespace highwater::connect::verify
