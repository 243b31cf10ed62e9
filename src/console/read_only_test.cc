#include "console/read_only.h"

#include <doctest/doctest.h>

namespace highwater::console {

TEST_CASE("a read-only console runs only statements that read") {
  for (const char* script : {"", "show topics", "VALUES (1, 2);", "((SELECT 1)) UNION (VALUES (2));",
                             "-- DROP\nSELECT ';DROP' FROM `a;b` EMIT CHANGES;;",
                             "DEFINE t = 'x'; /* ; */ DESCRIBE ${t};", "EXPLAIN CREATE TABLE t AS SELECT * FROM u;"})
    CHECK_MESSAGE(check_statements_only_read(Json::object({{"ksql", script}})).has_value(), script);
  for (const char* script :
       {"DROP STREAM s;", "(DROP STREAM s);", "SHOW TOPICS; terminate all", "/* SELECT */ INSERT INTO s VALUES (1);",
        "--\rINSERT INTO s\nSELECT * FROM t;", "${verb} STREAM s;", "`SELECT` 1;", "RUN SCRIPT 'f';",
        "SELECT 'a'''; DELETE FROM t WHERE k = 'b';", "ALTER SYSTEM 'a' = 'b';", "PAUSE ALL;"})
    for (const char* key : {"ksql", "sql", "KSQL"})
      CHECK_MESSAGE(!check_statements_only_read(Json::object({{key, script}})), script);
  CHECK(!check_statements_only_read(Json::object({{"ksql", "SHOW TOPICS;"}, {"sql", "DROP STREAM s;"}})));
  CHECK(!check_statements_only_read(Json::object({{"ksql", Json::array({"DROP STREAM s;"})}})));
  CHECK(!check_statements_only_read(Json::array({"DROP STREAM s;"})));
}

TEST_CASE("a misspelled read-only key stops the start") {
  for (const char* key : {"highwater.console.readonly", "highwater.console.read-only", "read.only", "readOnly"}) {
    services::Settings settings(Properties{{key, "true"}});
    read_read_only(settings);
    CHECK_MESSAGE(settings.has_bad_values(), key);
  }
}

}  // namespace highwater::console
