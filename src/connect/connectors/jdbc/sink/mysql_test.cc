#include <doctest/doctest.h>

#include <limits>

#include "connect/connectors/jdbc/sink/common_types.h"
#include "connect/connectors/jdbc/sink/mysql_sql.h"
#include "connect/connectors/jdbc/sink/side_tables.h"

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
  CHECK(literal_for("float(8,2)", Value::float64(double{19.99F})) == "19.989999771118164E0");
  CHECK(literal_for("double(8,2)", Value::float64(1 + 0.14)) == "1.1400000000000001E0");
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

TEST_CASE("a user's type grows to one that holds its values and the field's") {
  CHECK(wider_mysql_type("varchar(8)", "longtext") == "varchar(255)");
  CHECK(wider_mysql_type("varchar(768)", "longtext") == "longtext");
  CHECK(wider_mysql_type("mediumblob", "longblob") == "longblob");
  CHECK(wider_mysql_type("enum('a','b')", "longtext") == "varchar(255)");
  CHECK(wider_mysql_type("int unsigned", "int") == "bigint");
  CHECK(wider_mysql_type("decimal(8,2) unsigned", "decimal(6,4)") == "decimal(10,4)");
  CHECK(wider_mysql_type("datetime", "datetime(6)") == "datetime(6)");
  CHECK(!wider_mysql_type("point", "int"));
  CHECK(wider_postgres_type("character varying(8)", "text") == "text");
  CHECK(wider_postgres_type("numeric(6,2)", "integer") == "numeric");
  CHECK(wider_postgres_type("timestamp(3) with time zone", "timestamptz") == "timestamptz");
  CHECK(!wider_postgres_type("inet", "text"));
}

TEST_CASE("a widened column keeps the rest of its definition") {
  const auto widened = [](const char* line, const char* from, const char* to, const char* collation = "") {
    const StoredColumn column{.name = "c", .type = from, .is_nullable = false};
    const std::string ddl = std::string("CREATE TABLE `t` (\n  `cc` int,\n  `c` ") + line + ",\n  KEY (`c`)\n)";
    const std::string sql =
        widen_column_sql({.table = "t"}, {&column, to, std::string_view(from) == to}, ddl, collation).value();
    return sql.substr(std::string_view("ALTER TABLE t MODIFY `c` ").size());
  };
  CHECK(widened("int unsigned NOT NULL AUTO_INCREMENT COMMENT 'NOT NULL'", "int unsigned", "bigint") ==
        "bigint NOT NULL AUTO_INCREMENT COMMENT 'NOT NULL'");
  CHECK(widened("enum('a b','c') CHARACTER SET latin1 NOT NULL", "enum('a b','c')", "enum('a b','c')") ==
        "enum('a b','c') CHARACTER SET latin1 NULL");
  CHECK(
      widened("varchar(768) NOT NULL DEFAULT 'it''s a' INVISIBLE", "varchar(768)", "longtext", "utf8mb4_0900_as_cs") ==
      "longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_0900_as_cs NOT NULL DEFAULT ('it''s a') INVISIBLE");
  CHECK(widened("datetime(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3)", "datetime(3)", "datetime(6)") ==
        "datetime(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)");
}

TEST_CASE("the origins in a table's comment leave the user's text as it is") {
  const std::string comment =
      comment_in("CREATE TABLE `t` (\n  `c` int COMMENT 'c'\n) ENGINE=InnoDB COMMENT='it''s\\n[a\\\\]'\n/*!x*/");
  CHECK(comment == "it's\n[a\\]");
  CHECK(comment_in("").empty());
  const origins::TableOrigins first{.first = "p.db.a", .first_has_rest = true},
      shared = first.with("p.db.b", origins::Content::rows);
  const std::string changed = with_origins(with_origins(comment, first) + " more", shared);
  CHECK(changed == comment + "\n[JDBC sink: first=p.db.a rest=first shared=true] more");
  CHECK(origins_in(changed) == shared);
  CHECK(origins_in("[JDBC sink: first=a list=x`y]") == origins::TableOrigins());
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
