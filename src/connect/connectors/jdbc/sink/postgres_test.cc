#include <doctest/doctest.h>

#include "connect/connectors/jdbc/sink/postgres_sql.h"

namespace highwater::connect::jdbc_sink::pg {
namespace {

std::string column_text(const Value& value, const Schema& schema, const Options& options = {}, Target target = {}) {
  std::string text;
  return append_column_text(text, value, schema, target, options) ? text : "refused";
}

TEST_CASE("names stay names in every statement") {
  const Options options{.insert_mode = InsertMode::upsert, .key_mode = KeyMode::record_key, .key_fields = {"id"}};
  const Record record{.topic = "s.t\"", .key = {Type::int64, Value::int64(1)}};
  const Schema row =
      Schema::structure({{"id", Type::int64}, {"a\"; {0}", Schema(Type::string).with_default(Value::string("it's"))}});
  const auto plan = [&](Statement::Action action, const Schema& schema) {
    return Statement::plan(action, *table_of(record, options), record, schema, options);
  };
  const auto upsert = plan(Statement::Action::write, row);
  CHECK(change_sql(*upsert) == R"(INSERT INTO "s"."t""" ("id", "a""; {0}") VALUES ($1, $2) ON CONFLICT ("id") )"
                               R"(DO UPDATE SET "a""; {0}" = EXCLUDED."a""; {0}")");
  CHECK(create_table_sql(*upsert, options).contains(R"("a""; {0}" text DEFAULT 'it''s' NOT NULL, PRIMARY KEY ("id"))"));
  CHECK(change_sql(*plan(Statement::Action::remove, {})) == R"(DELETE FROM "s"."t""" WHERE "id" = $1)");

  Parameters parameters;
  const Value with_zero = Value::structure({Value::int64(1), Value::string({"a\0b", 3})});
  CHECK(!append_parameters(parameters, {&record, &with_zero, &*upsert}, std::vector<Target>(2), options));
  const Schema long_name = Schema::structure({{std::string(64, 'x'), Type::int32}});
  CHECK(!plan(Statement::Action::write, long_name));
}

TEST_CASE("values become PostgreSQL's input text") {
  CHECK(column_text(Value::timestamp(-1), Type::timestamp) == "1969-12-31 23:59:59.999000000+00:00:00");
  CHECK(column_text(Value::date(-719'163), Type::date) == "0001-12-31 BC");
  CHECK(column_text(Value::bytes("\x01\xff"), Type::bytes, {}, {Target::Kind::bytea}) == "\\x01ff");
  CHECK(column_text(Value::array({Value::string("a\"\\"), {}, Value::string("NULL")}), Schema::array(Type::string)) ==
        R"({"a\"\\",NULL,"NULL"})");
  const Schema micros = Schema(Type::int64).with_name("io.debezium.time.MicroTimestamp");
  CHECK(column_text(Value::int64(1), micros, {.is_debezium = true}) == "1970-01-01 00:00:00.000001000+00:00:00");
  CHECK(column_text(Value::int64(1), micros, {}, {.kind = Target::Kind::number}) == "1");
  const Schema duration = Schema(Type::int64).with_name("io.debezium.time.MicroTime");
  CHECK(column_text(Value::int64(-1'500'000), duration, {.is_debezium = true}) == "-00:00:01.500000000");
  const Schema misnamed = Schema(Type::int32).with_name("io.debezium.data.Json");
  CHECK(column_text(Value::int32(7), misnamed, {.is_debezium = true}) == "7");
}

TEST_CASE("a value is refused only if its column would round it") {
  const auto fits = [](const char* type, const Value& value) {
    Target target;
    target.limit_digits(type);
    return column_text(value, value.type(), {}, target) != "refused";
  };
  CHECK(fits("real", Value::float32(7.038531e-26F)));
  CHECK((fits("real", Value::string("7.038531e-26")) && fits("real", Value::string("1e-45"))));
  CHECK((fits("real", Value::float64(0.1)) && !fits("real", Value::float64(0.123456789))));
  CHECK((fits("numeric(4,1)", Value::string("1.50")) && !fits("numeric(4,1)", Value::string("1.55"))));
  CHECK((fits("numeric(4,-2)", Value::int32(0)) && fits("numeric(4,-2)", Value::int32(1200))));
  CHECK(!fits("numeric(4,-2)", Value::int32(1250)));
  CHECK((fits("timestamp(1)", Value::timestamp(1500)) && !fits("timestamp(1)", Value::timestamp(1550))));
  CHECK((fits("date", Value::timestamp(86'400'000)) && !fits("date", Value::timestamp(1))));
}

TEST_CASE("the ends of time keep their meaning") {
  const Options options{.is_debezium = true};
  CHECK(column_text(Value::date(INT32_MIN), Type::date) == "-infinity");
  const Schema zoned = Schema(Type::string).with_name("io.debezium.time.ZonedTimestamp");
  CHECK(column_text(Value::string("-0043-03-15T00:00:00Z"), zoned, options) == "0044-03-15T00:00:00Z BC");
  CHECK(column_text(Value::string("+294276-01-01T00:00:00Z"), zoned, options) == "294276-01-01T00:00:00Z");
  CHECK(column_text(Value::string("-infinity"), zoned, options) == "-infinity");
}

TEST_CASE("the type of the column decides the text of a value") {
  using enum Target::Kind;
  const Options options{.is_debezium = true};
  const Schema bits = Schema(Type::bytes).with_name("io.debezium.data.Bits").with_parameter("length", "10");
  CHECK(column_text(Value::bytes("\x05"), bits, options, {bit}) == "0000000101");
  CHECK(column_text(Value::bytes("\x05"), bits, options, {varbit}) == "101");
  CHECK(column_text(Value::bytes("\x05"), bits, options, {bytea}) == "\\x05");
  CHECK(column_text(Value::bytes("\x05"), bits, options, {number}) == "refused");
  const Schema matrix = Schema::array(Schema::array(Type::int32));
  const Value one = Value::array({Value::array({Value::int32(1)})});
  CHECK(column_text(one, matrix, {}, {.kind = number, .is_array = true}) == R"({{"1"}})");
  CHECK(column_text(one, matrix, {}, {.kind = json, .is_array = true}) == R"({"[1]"})");
  CHECK(column_text(Value::array({}), matrix.element(), {}, {json}) == "[]");
  CHECK(column_text(Value::string("{}"), Type::string, {}, {.kind = hstore, .is_array = true}) == "{}");
  CHECK(column_text(Value::boolean(true), Type::boolean, {}, {bit}) == "1");
  CHECK(column_text(Value::float64(1.5e10), Type::float64, {}, {money}) == "15000000000");
  CHECK(column_text(Value::string("1234.50"), Type::string, {}, {money, ','}) == "1234,50");
  CHECK(column_text(Value::string(R"({"a\"":"1","b":null})"), Type::string, {}, {hstore}) == R"("a\""=>"1","b"=>NULL)");
  CHECK(column_text(Value::string(R"({"a":[]})"), Type::string, {}, {hstore}) == "refused");
  CHECK(column_text(Value::string("POSITIVE_INFINITY"), Type::string, {}, {number}) == "Infinity");
  CHECK(column_text(Value::string("POSITIVE_INFINITY"), Type::string, {}, {text}) == "POSITIVE_INFINITY");
}

}  // namespace
}  // namespace highwater::connect::jdbc_sink::pg
