#include <doctest/doctest.h>

#include <limits>

#include "connect/connectors/jdbc/sink/common_types.h"
#include "connect/connectors/jdbc/sink/mysql_sql.h"

namespace highwater::connect::jdbc_sink::my {
namespace {

const mysql::Server mariadb{mysql::Flavor::mariadb, 101100};
const mysql::Server mysql8{mysql::Flavor::mysql, 80400};

std::string literal_for(std::string_view type, const Value& value, const Options& options = {},
                        const Schema& schema = {}) {
  std::string sql;
  return append_literal(sql, value, schema, Target::of(type), options) ? sql : "refused";
}

Value decimal_value(std::string_view text) { return Value::decimal(*serde::Decimal::parse(text)); }

Options mysql_options(InsertMode mode) {
  return {.address = {.mysql = jdbc::MysqlAddress()},
          .insert_mode = mode,
          .key_mode = KeyMode::record_key,
          .key_fields = {"id"}};
}

TEST_CASE("a number is written only if its column holds it exactly") {
  CHECK(literal_for("decimal(5,2)", decimal_value("1.2300")) == "1.23");
  CHECK(literal_for("decimal(5,2)", decimal_value("1.235")) == "refused");
  CHECK(literal_for("decimal(5,2)", decimal_value("1.235"), {.may_round = true}) == "1.24");
  CHECK(literal_for("int(11) unsigned", Value::float64(2)) == "2");
  CHECK(literal_for("int", Value::string("1.5")) == "refused");
  CHECK(literal_for("int", Value::string("1 OR 1")) == "refused");
  CHECK(literal_for("float", Value::float64(0.1)) == "0.10000000149011612E0");
  CHECK(literal_for("float", Value::float64(0.123456789)) == "refused");
  CHECK(literal_for("float(7,2)", Value::float32(1.125F)) == "refused");
  CHECK(literal_for("double", Value::float32(0.1F)) == "0.1E0");
  CHECK(literal_for("double", Value::int64((std::int64_t{1} << 53) + 1)) == "refused");
  CHECK(literal_for("double", Value::float64(std::numeric_limits<double>::quiet_NaN()), {.may_round = true}) ==
        "refused");
  CHECK(literal_for("text", Value::float64(std::numeric_limits<double>::infinity())) == "'Infinity'");
  CHECK(literal_for("varchar(9)", Value::int32(0)) == "'0'");
  CHECK(literal_for("year(4)", Value::int32(24)) == "refused");
  CHECK(literal_for("enum('a','2')", Value::int32(1)) == "refused");
  CHECK(literal_for("enum('a','2')", Value::int32(2)) == "'2'");
}

TEST_CASE("a time is written in the zone and with the digits of its column") {
  const Options seoul{.zone = *datetime::TimeZone::find("+09:00")};
  CHECK(literal_for("datetime(3)", Value::timestamp(-1), seoul) == "'1970-01-01 08:59:59.999'");
  CHECK(literal_for("timestamp", Value::timestamp(1000), seoul) == "'1970-01-01 00:00:01'");
  CHECK(literal_for("datetime", Value::timestamp(1500)) == "refused");
  CHECK(literal_for("date", Value::timestamp(1000)) == "refused");
  CHECK(literal_for("date", Value::date(INT32_MAX)) == "refused");
  CHECK(literal_for("date", Value::int32(10101)) == "refused");
  CHECK(literal_for("datetime", Value::string("2024-02-29T01:00:00+01:00"), seoul) == "'2024-02-29 09:00:00'");
  CHECK(literal_for("datetime", Value::string("2024-02-29 01:00:00"), seoul) == "'2024-02-29 01:00:00'");
  CHECK(literal_for("time(1)", Value::string("01:00:00.25")) == "refused");
  const Schema time = Schema(Type::int64).with_name("io.debezium.time.MicroTime");
  CHECK(literal_for("time(6)", Value::int64(-3'000'000'000'001), {}, time) == "'-833:20:00.000001'");
  CHECK(literal_for("time(6)", Value::int64(-1), {}, time) == "'-00:00:00.000001'");
  CHECK(literal_for("time(6)", Value::int64(INT64_MIN), {}, time) == "refused");
}

TEST_CASE("names stay names in MySQL's statements, and keys stay apart") {
  const Options options = mysql_options(InsertMode::upsert);
  const Record record{.topic = "s.t`{", .key = {Type::string, Value::string("k")}};
  const auto plan = [&](const Schema& row) {
    return Statement::plan(Statement::Action::write, *table_of(record, options), record, row, options);
  };
  const auto upsert = plan(Schema::structure({{"A`{0}", Type::string}}));
  CHECK(create_table_sql(*upsert, mariadb, options) ==
        "CREATE TABLE IF NOT EXISTS `s`.`t``{` (`id` varchar(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_nopad_bin NOT "
        "NULL, "
        "`A``{0}` text CHARACTER SET utf8mb4 NOT NULL COMMENT 'JDBC sink: text NOT NULL', PRIMARY KEY (`id`)) "
        "ENGINE=InnoDB");
  const Value row = Value::structure({Value::string("it's")});
  const std::vector<Change> changes(2, {&record, &row, &*upsert});
  std::string sql;
  CHECK(ChangeSql(*upsert, std::vector<Target>(2), Uniqueness::key_only, mysql8)
            .build(sql, changes, 1000, options)
            .count == 2);
  CHECK(
      sql ==
      "INSERT INTO `s`.`t``{` (`id`, `A``{0}`) VALUES ('k','it''s'),('k','it''s') AS `new row` ON DUPLICATE KEY UPDATE "
      "`A``{0}` = `new row`.`A``{0}`");
  CHECK(!plan(Schema::structure({{"a", Type::int32}, {"A", Type::int32}})));
  CHECK(!plan(Schema::structure({{"a ", Type::int32}})));
  CHECK(!table_of({.topic = "a.b.c"}, options));
}

TEST_CASE("a common type holds both types, and an older schema does not change it back") {
  CHECK(common_mysql_type("int", "bigint") == "bigint");
  CHECK(common_mysql_type("bigint", "decimal(6,2)") == "decimal(21,2)");
  CHECK(common_mysql_type("bit(9)", "bit(10)") == "bit(10)");
  CHECK(common_postgres_type("integer[]", "real[]") == "double precision[]");
  CHECK(!common_postgres_type("inet", "text"));
  const auto check = [](auto common_type, std::initializer_list<std::string_view> types) {
    for (const std::string_view stored : types) {
      for (const std::string_view wanted : types) {
        const std::string common = common_type(stored, wanted).value_or("none");
        CAPTURE(stored);
        CAPTURE(wanted);
        if (stored == wanted) continue;
        for (const std::string_view type : {stored, wanted})
          CHECK((type == common || common_type(common, type) == common));
      }
    }
  };
  check(common_mysql_type, {"boolean", "tinyint", "year", "int", "bigint", "decimal(6,2)", "float", "double", "date",
                            "time(6)", "datetime(6)", "timestamp(6)", "json", "text", "longtext", "longblob"});
  check(common_postgres_type, {"boolean", "smallint", "bigint", "numeric", "real", "double precision", "date", "time",
                               "timestamp", "timestamptz", "interval", "uuid", "json", "text", "integer[]"});
}

TEST_CASE("a statement stays below the size of a packet") {
  const Options options = mysql_options(InsertMode::insert);
  const Record record{.topic = "t", .key = {Type::int32, Value::int32(1)}};
  const auto insert =
      Statement::plan(Statement::Action::write, "t", record, Schema::structure({{"v", Type::string}}), options);
  const Value row = Value::structure({Value::string(std::string(400, 'x'))});
  const std::vector<Change> changes(5, {&record, &row, &*insert});
  const ChangeSql builder(*insert, std::vector<Target>(2), Uniqueness::key_only, mariadb);
  std::string sql;
  const auto two = builder.build(sql, changes, 1000, options);
  CHECK((two.count == 2 && two.problem.empty() && sql.size() <= 1000));
  CHECK(builder.build(sql, changes, 400, options).problem.contains("max_allowed_packet"));
}

}  // namespace
}  // namespace highwater::connect::jdbc_sink::my
