// tests/connect/interop/iceberg_scan_test.py reads whole tables of other writers.
#include <doctest/doctest.h>

#include <string>

#include "connect/connectors/iceberg/scan/test_table.h"

namespace highwater::connect::iceberg_scan::test_table {
namespace {

using namespace std::string_literals;
using serde::parquet::TimeUnit;

Result<Value> initial_default(const Json& type, const Json& value) {
  const Json field = Json::object({{"id", 1}, {"name", "c"}, {"type", type}, {"initial-default", value}});
  return default_of(parse_columns(Json::object({{"fields", Json::array({field})}})).value().at(0));
}

// The value of a column with this type, in a file that stores it as the node.
Result<Value> read_as(std::string_view type, const Node& stored, const Value& value) {
  Table table({fmt::format(R"({{"id": 1, "name": "c", "type": "{}"}})", type)});
  table.add({}, {stored}, {{value}});
  HW_ASSIGN(const Rows rows, table.rows());
  return rows.at(0).at(0);
}

Node timestamp_in(TimeUnit unit) { return {.name = "c", .kind = Kind::timestamp, .field_id = 1, .unit = unit}; }

Node decimal_in(int length) {
  return {.name = "c", .kind = Kind::decimal, .field_id = 1, .precision = 9, .scale = 2, .length = length};
}

TEST_CASE("initial defaults have the units of their columns") {
  CHECK(initial_default("date", "1969-12-31").value() == Value::int64(-1));
  CHECK(initial_default("time", "01:00").value() == Value::int64(3'600'000'000));
  CHECK(initial_default("timestamp", "1970-01-02T00:00:01.5").value() == Value::int64(86'401'500'000));
  CHECK(initial_default("timestamptz_ns", "1970-01-01T00:00:00.000000007+00:00").value() == Value::int64(7));
  CHECK(initial_default("decimal(9, 2)", "14.20").value() == Value::decimal(serde::Decimal(1420, 2)));
  CHECK(initial_default("fixed[2]", "00FF").value() == Value::bytes("\0\xff"s));
  CHECK(initial_default("string", nullptr).value().is_null());
  CHECK_FALSE(initial_default("date", "2023-02-30"));
  CHECK_FALSE(initial_default("timestamp_ns", "9999-01-01T00:00:00"));
  CHECK_FALSE(initial_default("binary", "abc"));
}

TEST_CASE("a column is found by its id, whatever its name and place") {
  Table table({R"({"id": 2, "name": "c1", "type": "long"}, {"id": 1, "name": "c2", "type": "long"},
                  {"id": 4, "name": "c3", "type": "long"}, {"id": 5, "name": "n", "type": "long", "initial-default": 9})"});
  table.add({}, {node(1, Kind::int64), node(2, Kind::int64), node(3, Kind::int64)},
            {{Value::int64(1), Value::int64(2), Value::int64(3)}});
  table.add({}, {node(5, Kind::int64)}, {{Value()}});
  CHECK(table.rows().value() == Rows{Row(4), {Value::int64(2), Value::int64(1), Value(), Value::int64(9)}});
}

TEST_CASE("the fields of a nested struct are found by their ids too") {
  Table table({R"({"id": 1, "name": "m", "type": {"type": "map", "key-id": 2, "key": "string", "value-id": 3, "value":
    {"type": "list", "element-id": 4, "element": {"type": "struct", "fields": [
      {"id": 7, "name": "c5", "type": "long", "initial-default": 9}, {"id": 6, "name": "b", "type": "long"}]}}}})"});
  Node key = node(2, Kind::string);
  key.is_optional = false;
  const Node element = node(4, Kind::structure, {node(5, Kind::int32), node(6, Kind::int32)});
  const auto row = [](std::int32_t first) {
    const Value list = Value::array({Value(), Value::structure({Value::int32(first), Value::int32(6)})});
    return Row{
        Value::map({Value::string("a"), list, Value::string("b"), Value::array({}), Value::string("c"), Value()})};
  };
  table.add({}, {node(1, Kind::map, {key, node(3, Kind::list, {element})})}, {{Value()}, row(5)});
  CHECK(table.rows().value() == Rows{{Value()}, row(9)});
}

TEST_CASE("a column without an id has the value of its partition, then a mapped name's, then its default") {
  Table table({R"({"id": 1, "name": "a", "type": "long", "initial-default": 9}, {"id": 2, "name": "b", "type": "long"},
                  {"id": 3, "name": "c", "type": "long", "initial-default": 9})"});
  const auto named = [](const char* name) { return Node{.name = name, .kind = Kind::int64}; };
  table.add({.spec = 1, .partition = 7}, {named("c"), named("old"), named("a")},
            {{Value::int64(3), Value::int64(2), Value::int64(1)}});
  CHECK(table.error().ends_with("the table has no name mapping"));
  table.metadata.add("properties", Json::object({{"schema.name-mapping.default", R"([{"field-id": 1, "names": ["a"]},
    {"field-id": 2, "names": ["b", "old"]}, {"names": ["c"]}])"}}));
  CHECK(table.rows().value() == Rows{{Value::int64(7), Value::int64(2), Value::int64(9)}});
}

TEST_CASE("an old file has the values of a promoted type") {
  CHECK(read_as("long", node(1, Kind::int32), Value::int32(-1)).value() == Value::int64(-1));
  CHECK(read_as("double", node(1, Kind::float32), Value::float32(0.1F)).value().as_double() == double{0.1F});
  CHECK(read_as("timestamp", node(1, Kind::date), Value::int32(-1)).value() == Value::int64(-86'400'000'000));
  const Value price = Value::decimal(serde::Decimal(-150, 2));
  for (const int length : {0, 16, Node::variable_length})
    CHECK(read_as("decimal(20, 2)", decimal_in(length), price).value() == price);
}

TEST_CASE("a time is in its column's unit, rounded down") {
  CHECK(read_as("timestamp", timestamp_in(TimeUnit::millis), Value::int64(-1)).value() == Value::int64(-1000));
  CHECK(read_as("timestamptz", timestamp_in(TimeUnit::nanos), Value::int64(-1)).value() == Value::int64(-1));
  CHECK(read_as("timestamptz", timestamp_in(TimeUnit::nanos), Value::int64(1999)).value() == Value::int64(1));
  CHECK(read_as("timestamp", timestamp_in(TimeUnit::micros), Value::int64(INT64_MIN)).value().as_int() == INT64_MIN);
  CHECK_FALSE(read_as("timestamp_ns", timestamp_in(TimeUnit::micros), Value::int64(INT64_MAX / 999)));
}

TEST_CASE("a file that does not fit its column or its manifest fails the scan") {
  for (const char* type : {"decimal(9, 3)", "long", "binary", "variant"})
    CHECK_FALSE(read_as(type, decimal_in(0), Value::int32(1)));
  for (const char* type : {"float", "long", "string", "boolean", "date", "uuid", "timestamp"})
    CHECK_FALSE(read_as(type, node(1, Kind::float64), Value::float64(1)));
  for (const std::int64_t stated : {1, 3}) {
    Table table({R"({"id": 1, "name": "a", "type": "long"})"});
    table.add_file({}, parquet_file({node(1, Kind::int64)}, Rows(2, Row(1))), stated);
    CHECK(table.error().contains("its row count differs"));
  }
}

}  // namespace
}  // namespace highwater::connect::iceberg_scan::test_table
