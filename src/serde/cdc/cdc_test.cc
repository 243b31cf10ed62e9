#include <doctest/doctest.h>

#include "serde/cdc/column_types.h"
#include "serde/cdc/event.h"
#include "serde/cdc/headers.h"
#include "serde/cdc/placeholder.h"
#include "serde/cdc/types.h"

namespace highwater::cdc {
namespace {

TypedValue untyped_envelope(const char* code, const Value& before, const Value& after) {
  return {{},
          Value::map({Value::string("op"), Value::string(code), Value::string("before"), before, Value::string("after"),
                      after, Value::string("source"), Value::map({})})};
}

TEST_CASE("Column types keep any name, also within JSON") {
  const std::vector<ColumnType> columns{{"a b=\"%é", "char(3)"}, {"mail", "citext"}};
  CHECK(parse_column_types(column_types_text(columns)) == columns);
  CHECK(parse_column_types(R"({"payload":")" + column_types_text(columns) + R"("})") == columns);
  CHECK(parse_column_types("a=b").empty());
  CHECK(parse_column_types("types: x %4=y") == std::vector<ColumnType>{{"%4", "y"}});
}

TEST_CASE("an envelope tells its operation, its row and whether that is complete") {
  const Value row = Value::map({Value::string("id"), Value::int32(1)});
  CHECK(is_envelope(untyped_envelope("c", {}, row)));
  CHECK(!is_envelope({{}, row}));
  CHECK(!read_envelope(untyped_envelope("c", {}, row), Key::same)->may_have_placeholders);
  CHECK(read_envelope(untyped_envelope("c", {}, row), Key::changed)->may_have_placeholders);
  CHECK(read_envelope(untyped_envelope("u", {}, row), Key::same)->may_have_placeholders);
  CHECK(read_envelope(untyped_envelope("d", row, {}), Key::same)->row.value == row);
  CHECK(read_envelope(untyped_envelope("t", {}, {}), Key::same)->operation == Operation::truncate);
  CHECK(read_envelope({}, Key::same)->operation == Operation::remove);
  CHECK(!read_envelope(untyped_envelope("u", row, {}), Key::same));
  CHECK(read_row({{}, row}, "TRUE", Key::same).operation == Operation::remove);
  CHECK(read_row({{}, row}, "T", Key::same).operation == Operation::truncate);
  CHECK(read_row({{}, row}, "", Key::same).may_have_placeholders);
}

TEST_CASE("a truncate event of several partitions has a boundary only in the topic that it was written to") {
  using Offsets = std::vector<std::int64_t>;
  const auto ends = parse_partition_ends("topic:a 4 9");
  CHECK(truncate_boundary(ends, {"a", 3, 0, 5}) == Offsets{5, 9, 0});
  CHECK(truncate_boundary(ends, {"b", 1, 0, 5}) == Offsets{5});
  CHECK(!truncate_boundary(ends, {"b", 2, 0, 5}));
  CHECK(!truncate_boundary(std::nullopt, {"a", 2, 0, 5}));
  for (const char* text : {"", "4 9", "topic:a -1", "topic:a x"}) CHECK(!parse_partition_ends(text));
}

TEST_CASE("the placeholders of an hstore and of a geometry are found") {
  Placeholders placeholders("p");
  const Value hstore = Value::string(R"({"p":"p"})"), other = Value::string(R"({"p":"q"})");
  const Schema row = Schema::structure({{"a", Type::string}, {"b", Type::string}});
  const std::vector<std::size_t> second{1};
  CHECK(placeholders.find({row, Value::structure({other, hstore})}) == second);
  const Value geometry =
      Value::map({Value::string("wkb"), Value::string("cA=="), Value::string("srid"), Value::int64(0)});
  for (const Value& form : {hstore, geometry})
    CHECK(placeholders.find({{}, Value::map({Value::string("a"), other, Value::string("b"), form})}) == second);
}

TEST_CASE("Debezium's times become those of the value model") {
  const auto converted = [](const std::string& name, const Value& value) {
    return model_value(value, *time_type_of(Schema(value.type()).with_name("io.debezium.time." + name)));
  };
  CHECK(converted("MicroTimestamp", Value::int64(-1)) == Value::timestamp(-1));
  CHECK(converted("Date", Value::int32(19786)) == Value::date(19786));
  CHECK(converted("IsoDate", Value::string("2024-03-04Z")) == Value::date(19786));
  CHECK(converted("ZonedTimestamp", Value::string("1970-01-01T00:00:01.500000Z")) == Value::timestamp(1500));
  CHECK(!converted("MicroTimestamp", Value::int64(9'223'372'036'825'200'000)));
  CHECK(!converted("ZonedTimestamp", Value::string("infinity")));
}

TEST_CASE("a column of numbers changes a padded text, and one of integers also a fraction") {
  for (const Value& value :
       {Value::string("01234"), Value::string("1e3"), Value::float64(1.5), Value::array({Value::string("+1")})})
    CHECK(changes_as_number(value, NumberColumn::integers));
  for (const Value& value : {Value::string("-12"), Value::string("0"), Value::float64(2), Value()})
    CHECK(!changes_as_number(value, NumberColumn::integers));
  CHECK(!changes_as_number(Value::string("0.50"), NumberColumn::fractions));
  CHECK(changes_as_number(Value::string("00.5"), NumberColumn::fractions));
}

}  // namespace
}  // namespace highwater::cdc
