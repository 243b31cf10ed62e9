#include "connect/connectors/mysql/schema/catalog.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/connectors/mysql/schema/table_changes.h"

namespace highwater::connect::mysql_schema {
namespace {

using Names = std::vector<std::string>;
using Ids = std::vector<TableId>;

struct MySql {
  Catalog catalog{Server{}};
  Session session{.database = "d"};

  Effect apply(std::string_view statement) {
    Result<Effect> effect = catalog.apply(statement, session);
    REQUIRE_MESSAGE(effect, effect.error().text);
    return *effect;
  }
  Table run(std::string_view statement) {
    const Effect effect = apply(statement);
    REQUIRE_MESSAGE(effect.unknown.empty(), effect.unknown[0].cause);
    REQUIRE(!effect.changes.empty());
    return *effect.changes.back().table;
  }
  Column column(const std::string& definition) { return run("CREATE TABLE t (c " + definition + ")").columns.at(0); }
  Names columns_after(std::string_view statement) {
    Names names;
    for (const Column& one : run(statement).columns) names.push_back(one.name);
    return names;
  }
};

struct MariaDb : MySql {
  MariaDb() { catalog = Catalog({.mariadb = true, .version = 101106}); }
};

TEST_CASE_FIXTURE(MySql, "columns keep their ids through an online change, as they do through ALTER TABLE") {
  const std::string columns = "(id INT PRIMARY KEY, price INT, next INT)";
  std::string copy = "LIKE t";
  SUBCASE("gh-ost") {}
  SUBCASE("pt-online-schema-change") { copy = columns; }
  apply("CREATE TABLE t " + columns);
  apply("CREATE TABLE _t_new " + copy);
  apply("ALTER TABLE _t_new CHANGE price old INT, CHANGE next price INT");
  apply("ALTER TABLE _t_new ADD next INT");
  CHECK(!apply("RENAME TABLE t TO _t_old, _t_new TO t").changes_key);
  const cdc::OtherIds expected{{"old", "price"}, {"price", "next"}, {"next", "next#2"}};
  CHECK(catalog.other_ids(*catalog.find({"d", "t"})) == expected);
  apply("ALTER TABLE t CHANGE old price INT, CHANGE price old INT");
  apply("RENAME TABLE t TO u, u TO t");
  CHECK(catalog.other_ids(*catalog.find({"d", "t"})) == cdc::OtherIds{{"old", "next"}, {"next", "next#2"}});
}

TEST_CASE_FIXTURE(MySql, "a new column with the name of the key changes the key") {
  apply("CREATE TABLE t (id INT PRIMARY KEY, n INT)");
  CHECK(!apply("ALTER TABLE t MODIFY id BIGINT").changes_key);
  CHECK(apply("ALTER TABLE t DROP PRIMARY KEY, DROP id, ADD id BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY FIRST")
            .changes_key);
}

TEST_CASE_FIXTURE(MySql, "a type has the server's meaning and Debezium's name") {
  struct Case {
    std::string written;
    DataType type;
    std::string name;
  };
  for (const Case& one : std::vector<Case>{{"int(5) zerofill", DataType::integer, "INT UNSIGNED ZEROFILL"},
                                           {"serial", DataType::bigint, "BIGINT UNSIGNED"},
                                           {"bool", DataType::tinyint, "BOOL"},
                                           {"float(25)", DataType::float64, "FLOAT"},
                                           {"float(25,2)", DataType::float32, "FLOAT"},
                                           {"double precision", DataType::float64, "DOUBLE PRECISION"},
                                           {"national char varying(3)", DataType::varchar, "NATIONAL CHAR VARYING"},
                                           {"char(3) binary", DataType::character, "CHAR BINARY"},
                                           {"char(3) byte", DataType::binary, "BINARY"},
                                           {"tinytext charset binary", DataType::blob, "TINYBLOB"},
                                           {"varchar(20000)", DataType::text, "MEDIUMTEXT"},
                                           {"long varbinary", DataType::blob, "LONG VARBINARY"},
                                           {"point srid 4326", DataType::geometry, "POINT"}}) {
    CAPTURE(one.written);
    CHECK(column(one.written).type == one.type);
    CHECK(column(one.written).type_name == one.name);
  }
  CHECK(column("int zerofill").is_unsigned);
  CHECK(column("dec").length == 10);
  CHECK(column("set('a','b','c')").length == 5);
}

TEST_CASE_FIXTURE(MariaDb, "a default keeps its kind and loses its quoting") {
  using enum Default::Kind;
  for (const auto& [written, expected] :
       std::vector<std::pair<std::string, Default>>{{"false", {boolean, "false"}},
                                                    {"- 1.5e3", {number, "-1.5e3"}},
                                                    {".5", {number, ".5"}},
                                                    {R"(_utf8'a''\n' "b\%")", {string, "a'\nb\\%"}},
                                                    {"b'01'", {bits, "01"}},
                                                    {"0x4a", {hex, "4a"}},
                                                    {"now(3) on update now(3)", {now}},
                                                    {"(1 + (2))", {expression}},
                                                    {"next value for d.s", {expression}},
                                                    {"case when 1 then 2 end", {expression}},
                                                    {"uuid()", {expression}}}) {
    CAPTURE(written);
    const Column read = column("text default " + written + " not null");
    CHECK(read.default_value == expected);
    CHECK(!read.nullable);
  }
}

TEST_CASE_FIXTURE(MariaDb, "the session decides how a statement is read") {
  session.sql_mode = mode_ansi_quotes | mode_no_backslash_escapes | mode_real_as_float | mode_oracle;
  session.explicit_defaults_for_timestamp = false;
  const Table table = run(R"(CREATE TABLE "a""b" (e ENUM('\', 'x '), r REAL, d DATE, t TIMESTAMP, u TIMESTAMP NULL))");
  CHECK(table.id.table == "a\"b");
  CHECK(table.columns[0].labels == Names{"\\", "x"});
  CHECK(table.columns[1].type == DataType::float32);
  CHECK(table.columns[2].type == DataType::datetime);
  CHECK(table.columns[3].default_value.kind == Default::Kind::now);
  CHECK(!table.columns[3].nullable);
  CHECK(table.columns[4].nullable);
  CHECK(run("SET STATEMENT sql_mode='REAL_AS_FLOAT' FOR CREATE TABLE t (r REAL)").columns[0].type == DataType::float64);
}

TEST_CASE("a versioned comment counts on the servers that run it") {
  const std::string statement =
      "/* gh-ost */ CREATE TABLE t (a INT /*!50100 ,b INT*/ /*!80023 ,c INT */ /*M!100300 ,d INT*/ /*!99999 ,e INT*/"
      " -- ,f INT\n #,g INT\n)";
  CHECK(MySql().columns_after(statement) == Names{"a", "b", "c"});
  CHECK(MariaDb().columns_after("SET STATEMENT a=(1), b='FOR' FOR " + statement) == Names{"a", "b", "d"});
}

TEST_CASE_FIXTURE(MySql, "a column takes the character set that applies when it is defined") {
  session.server_charset = "cp1251";
  apply("CREATE DATABASE d");
  CHECK(run("CREATE TABLE t (a TEXT)").columns[0].charset == "cp1251");
  apply("ALTER DATABASE COLLATE latin2_bin");
  CHECK(run("CREATE TABLE u (a TEXT)").charset == "latin2");
  const Table table = run("ALTER TABLE t ADD b TEXT, ADD c TEXT COLLATE ascii_bin, DEFAULT CHARSET = greek");
  CHECK(Names{table.columns[0].charset, table.columns[1].charset, table.columns[2].charset} ==
        Names{"cp1251", "greek", "ascii"});
  CHECK(run("ALTER TABLE t CONVERT TO CHARACTER SET utf8mb4").columns[2].charset == "utf8mb4");
  CHECK(run("ALTER TABLE t RENAME e.t").charset == "utf8mb4");
  CHECK(run("ALTER TABLE e.t CONVERT TO CHARACTER SET DEFAULT").charset == "latin2");
}

TEST_CASE_FIXTURE(MySql, "clauses name old columns and positions name new ones") {
  run("CREATE TABLE t (a INT PRIMARY KEY, b TEXT, É INT)");
  const Table swapped = run("ALTER TABLE t CHANGE a b INT, RENAME COLUMN b TO a");
  CHECK(swapped.columns[0].type == DataType::integer);
  CHECK(swapped.key == Names{"b"});
  CHECK(columns_after("ALTER TABLE t ADD x INT AFTER y, CHANGE é y INT, ADD a INT FIRST, DROP a") ==
        Names{"a", "b", "y", "x"});
  CHECK(columns_after("ALTER TABLE t ADD (1e INT, 2nd INT), ALGORITHM=COPY PARTITION BY KEY () PARTITIONS 2").size() ==
        6);
}

TEST_CASE_FIXTURE(MySql, "without a primary key a unique key of required columns identifies rows") {
  CHECK(run("CREATE TABLE t (a INT UNIQUE, b INT NOT NULL, c INT NOT NULL, KEY (b), UNIQUE (b))").key == Names{"b"});
  CHECK(run("ALTER TABLE t MODIFY a INT NOT NULL").key == Names{"b"});
  CHECK(run("DROP INDEX b_2 ON t").key == Names{"a"});
  CHECK(run("ALTER TABLE t ADD PRIMARY KEY (C, b)").key == Names{"c", "b"});
  CHECK(run("ALTER TABLE t DROP PRIMARY KEY, DROP CONSTRAINT a").key.empty());
  CHECK(run("CREATE UNIQUE INDEX i ON t (c)").key == Names{"c"});
}

TEST_CASE_FIXTURE(MySql, "the generated invisible primary key stays first") {
  run("CREATE TABLE t (my_row_id bigint unsigned NOT NULL AUTO_INCREMENT /*!80023 INVISIBLE */ PRIMARY KEY, a INT)");
  CHECK(columns_after("ALTER TABLE t ADD b INT FIRST") == Names{"my_row_id", "b", "a"});
  CHECK(columns_after("ALTER TABLE t ADD c INT FIRST, ENGINE=MyISAM") == Names{"c", "my_row_id", "b", "a"});
}

TEST_CASE_FIXTURE(MariaDb, "the columns that MariaDB adds come last") {
  CHECK(run("CREATE TABLE t (a INT UNIQUE, b TEXT UNIQUE) WITH SYSTEM VERSIONING").max_hidden_columns == 1);
  CHECK(columns_after("ALTER TABLE t ADD c UUID") == Names{"a", "b", "c", "row_start", "row_end"});
  CHECK(columns_after("ALTER TABLE t DROP SYSTEM VERSIONING") == Names{"a", "b", "c"});
  CHECK(run("CREATE SEQUENCE s START WITH 5").is_sequence);
}

TEST_CASE_FIXTURE(MySql, "an online schema change swaps in the altered copy") {
  run("CREATE TABLE t (a INT)");
  run("create /* gh-ost */ table `d`.`_t_gho` like `d`.`t`");
  run("ALTER TABLE _t_gho ADD b INT");
  const Effect swap = apply("rename /* gh-ost */ table t to _t_del, _t_gho to t");
  REQUIRE(swap.changes.size() == 2);
  CHECK(swap.changes[1].previous_id == TableId{"d", "_t_gho"});
  CHECK(catalog.find({"d", "t"})->columns.size() == 2);
  CHECK(apply("DROP TABLE `_t_del` /* generated by server */").changes.at(0).kind == TableChange::Kind::drop);
  CHECK(apply("DROP DATABASE d").changes.size() == 1);
  CHECK(catalog.tables().empty());
}

TEST_CASE_FIXTURE(MySql, "a table that cannot be followed stays unknown until it is created again") {
  run("CREATE TABLE t (a INT)");
  run("CREATE TABLE other (a INT)");
  CHECK(apply("ALTER TABLE t ADD b QUATERNION").unknown.at(0).cause.contains("QUATERNION"));
  CHECK(!catalog.find({"d", "t"}));
  CHECK(apply("RENAME TABLE t TO u").unknown.at(0).id == TableId{"d", "u"});
  CHECK(apply("CREATE TABLE v LIKE u").unknown.size() == 1);
  CHECK(catalog.why_unknown({"d", "v"}).contains("QUATERNION"));
  CHECK(run("CREATE TABLE u (a INT)").columns.size() == 1);
  for (const std::string clause :
       {"DROP x", "ADD a INT", "ADD b INT AFTER x", "SHUFFLE COLUMNS", "ADD b INT 'secret'"}) {
    run("CREATE TABLE t (a INT)");
    CHECK(!apply("ALTER TABLE t " + clause).unknown.at(0).cause.contains("secret"));
  }
  CHECK(!catalog.apply("RENAME TABLE other TO x, y", session));
  CHECK(!catalog.apply("UNDROP TABLE t", session));
  CHECK(catalog.find({"d", "other"}));
}

TEST_CASE_FIXTURE(MariaDb, "a failed CREATE OR REPLACE leaves no table") {
  run("CREATE TABLE t (a INT)");
  CHECK(apply("CREATE TABLE IF NOT EXISTS t (b INT)").changes.empty());
  session.failed = true;
  CHECK(apply("CREATE OR REPLACE TABLE t (b INT) ENGINE=none").changes.size() == 1);
  CHECK(catalog.tables().empty());
}

TEST_CASE("table names ignore case only if the server does") {
  for (const int setting : {0, 1, 2}) {
    MySql server{Catalog({.lower_case_table_names = setting})};
    CHECK(server.run("CREATE TABLE D.Äb (a INT)").id.table == (setting == 1 ? "äb" : "Äb"));
    CHECK((server.catalog.find({"d", "äB"}) != nullptr) == (setting != 0));
  }
}

TEST_CASE_FIXTURE(MariaDb, "clauses that move rows without row events are reported") {
  run("CREATE TABLE t (a INT) PARTITION BY RANGE (a) (PARTITION p VALUES LESS THAN (1) COMMENT 'no')");
  CHECK(apply("ALTER TABLE t DROP PARTITION p, q").unlogged_by == "DROP PARTITION");
  CHECK(apply("ALTER TABLE t EXCHANGE PARTITION p WITH TABLE e.u").unlogged_rows == Ids{{"d", "t"}, {"e", "u"}});
  CHECK(apply("ALTER IGNORE TABLE t ADD UNIQUE (a)").unlogged_rows.size() == 1);
  CHECK(apply("ALTER TABLE t REORGANIZE PARTITION p INTO (PARTITION q VALUES LESS THAN (2))").unlogged_rows.empty());
  apply("ALTER TABLE t CONVERT PARTITION q TO TABLE v");
  CHECK(catalog.find({"d", "v"}));
}

TEST_CASE_FIXTURE(MySql, "a logged data change names the tables that it may write") {
  for (const auto& [statement, tables] : std::vector<std::pair<std::string, Ids>>{
           {"INSERT IGNORE e.t SELECT * FROM u", {{"e", "t"}}},
           {"UPDATE (t a JOIN (SELECT 1 FROM x WHERE 1) b) JOIN u USING (k), v SET c = 1",
            {{"d", "t"}, {"d", "u"}, {"d", "v"}}},
           {"WITH c AS (SELECT 1) DELETE FROM t ORDER BY a, b", {{"d", "t"}}},
           {"UPDATE r JOIN t ON t.id = r.k SET r.n = IF(t.a, 1, 2), d.r.m = 1 WHERE t.b", {{"d", "r"}}},
           {"UPDATE r t JOIN t AS r USING (k) SET r.n = 1", {{"d", "t"}}},
           {"DELETE a.*, b FROM r a, t, e.u b WHERE 1", {{"d", "r"}, {"e", "u"}}},
           {"DELETE FROM a USING r JOIN t a USING (k)", {{"d", "t"}}},
           {"DELETE FROM a USING (r JOIN t a)", {}},
           {"DELETE HISTORY FROM t BEFORE SYSTEM_TIME 1", {{"d", "t"}}},
           {"DELETE FROM t FOR PORTION OF p FROM 1 TO 2", {{"d", "t"}}},
           {"LOAD DATA INFILE 'f' INTO TABLE `t`", {{"d", "t"}}},
           {"CREATE TABLE t (a INT) (SELECT 1)", {{"d", "t"}}},
           {"SELECT `d`.`f`(1)", {}}}) {
    CAPTURE(statement);
    CHECK(apply(statement).kind == Effect::Kind::dml);
    CHECK(apply(statement).tables == tables);
  }
  CHECK(run("CREATE TABLE `t` (`a` int DEFAULT NULL) START TRANSACTION").columns.size() == 1);
}

TEST_CASE_FIXTURE(MySql, "statements that define no table are classified") {
  using enum Effect::Kind;
  for (const auto& [statement, kind] : std::vector<std::pair<std::string, Effect::Kind>>{
           {"BEGIN", begin},
           {"ROLLBACK", rollback},
           {"SAVEPOINT `a`", savepoint},
           {"truncate t", Effect::Kind::truncate},
           {"# Dummy event", irrelevant},
           {"GRANT ALL ON *.* TO a", irrelevant},
           {"RENAME USER a TO b", irrelevant},
           {"CREATE TEMPORARY TABLE t (a INT)", irrelevant},
           {"DROP /*!40005 TEMPORARY */ TABLE IF EXISTS t", irrelevant},
           {"CREATE DEFINER=`a`@`b` PROCEDURE p() BEGIN DROP TABLE t; END", irrelevant}}) {
    CHECK_MESSAGE(apply(statement).kind == kind, statement);
  }
  CHECK(apply("ROLLBACK TO `a``b`").name == "a`b");
  CHECK(apply("XA COMMIT X'61',X'',1 ONE PHASE").name == "X'61',X'',1");
}

TEST_CASE_FIXTURE(MySql, "labels can be corrected without changing a copy of the catalog") {
  run("CREATE TABLE t (e ENUM('?'))");
  const Catalog copy = catalog;
  catalog.set_labels({"d", "t"}, "E", {"😀"});
  CHECK(run("ALTER TABLE t ADD b INT").columns[0].labels == Names{"😀"});
  CHECK(copy.find({"d", "t"})->columns[0].labels == Names{"?"});
}

TEST_CASE_FIXTURE(MySql, "a table beyond the limits is refused") {
  std::string statement = "CREATE TABLE t (a INT";
  for (int i = 0; i < 4096; ++i) statement += ", c" + std::to_string(i) + " INT";
  CHECK(apply(statement + ")").unknown.at(0).cause.contains("4,096"));
  CHECK(apply("CREATE TABLE t (a INT DEFAULT " + std::string(100'000, '(')).unknown.size() == 1);
}

TEST_CASE_FIXTURE(MySql, "table changes have Debezium's layout") {
  const Effect effect = apply("CREATE TABLE t (e ENUM('a') DEFAULT 'a' PRIMARY KEY COMMENT 'c') COMMENT 'about'");
  CHECK(table_changes_json(effect.changes, Comments::omit).dump() ==
        R"([{"type":"CREATE","id":"\"d\".\"t\"","table":{"defaultCharsetName":"utf8mb4","primaryKeyColumnNames":["e"],)"
        R"("columns":[{"name":"e","jdbcType":1,"typeName":"ENUM","typeExpression":"ENUM","charsetName":"utf8mb4",)"
        R"("length":1,"position":1,"optional":false,"autoIncremented":false,"generated":false,"comment":null,)"
        R"("hasDefaultValue":true,"defaultValueExpression":"a","enumValues":["'a'"]}],"attributes":[]},)"
        R"("comment":null}])");
  const serde::Value table = table_changes_value(effect.changes, Comments::include)[0][2];
  CHECK(table[3].as_string() == "about");
  CHECK(table[2][0][12].as_string() == "c");
}

}  // namespace
}  // namespace highwater::connect::mysql_schema
