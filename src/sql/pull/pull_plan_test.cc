#include "sql/pull/pull_plan.h"

#include <doctest/doctest.h>

#include "sql/pull/merge_subqueries.h"
#include "sql/pull/sort_plan.h"
#include "sql/syntax/parser.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

SqlResult<PullPlan> plan_text(const std::string& text, ScanPolicy policy = {}) {
  Catalog catalog;
  catalog.sources["T"] = std::make_shared<Source>(Source{.name = "T",
                                                         .kind = SourceKind::table,
                                                         .columns = *parse_schema("A INT KEY, B STRING KEY, V BIGINT"),
                                                         .window = SourceWindow{WindowKind::tumbling, 1000}});
  HW_ASSIGN(const Query query, merge_subqueries(*parse_statement({text}).value().query, catalog));
  return plan_pull_query(query, catalog, policy);
}

SqlResult<PullPlan> plan_where(const std::string& where, ScanPolicy policy = {}) {
  return plan_text("SELECT * FROM T WHERE " + where, policy);
}

std::string keys_of(const std::string& where) {
  const PullPlan plan = plan_where(where).value();
  if (!plan.keys) return "scan";
  std::string text;
  for (const Row& key : *plan.keys) text += std::to_string(key[0].as_int()) + std::string(key[1].as_string()) + " ";
  return text;
}

TEST_CASE("a pull query looks up the keys that its condition names, each once") {
  CHECK(keys_of("A = 1 AND 'x' = B AND V > 0") == "1x ");
  CHECK(keys_of("A IN (2, 1, 2) AND (B = 'x' OR B = LCASE('Y'))") == "1x 1y 2x 2y ");
  CHECK(keys_of("A = 1.0 AND B = 'x' OR A = 3 - 1 AND B = 'y'") == "1x 2y ");
}

TEST_CASE("a pull query looks up keys through subqueries that filter and project") {
  const PullPlan plan =
      plan_text("WITH w AS (SELECT A AS V, B, V + 1 AS A FROM T WHERE B = 'x') SELECT A, V * 2 FROM w WHERE V = 1")
          .value();
  CHECK(plan.keys.value().at(0) == Row{Value::int32(1), Value::string("x")});
  CHECK(schema_text(plan.columns) == "`A` BIGINT, `KSQL_COL_0` INTEGER");
  CHECK(plan_text("SELECT V FROM (SELECT A FROM T)").error().text.contains("V cannot be resolved"));
  CHECK(plan_text("SELECT * FROM (SELECT A FROM T LIMIT 1)").error().text.contains("only filter and project"));
  CHECK(plan_text("SELECT * FROM (SELECT RANDOM() FROM T)").error().text.contains("not allowed in a subquery"));
  std::string doubling = "T";
  for (int i = 0; i < 30; ++i) doubling = "(SELECT V + V AS V FROM " + doubling + ")";
  CHECK(plan_text("SELECT V FROM " + doubling).error().text.contains("at most 100000 terms"));
}

TEST_CASE("a pull query scans if any key can match") {
  for (const char* where : {"A = 1", "A = 1 AND B = 'x' OR V = 1", "NOT (A = 1 AND B = 'x')", "A = V AND B = 'x'",
                            "A IN (1, V) AND B = 'x'", "A <> 1 AND B = 'x'"}) {
    CAPTURE(where);
    CHECK(keys_of(where) == "scan");
    CHECK_FALSE(plan_where(where, {.allows_table_scan = false}));
  }
}

TEST_CASE("only conditions that hold for every row narrow the windows") {
  const PullPlan both = plan_where("1000 <= WINDOWSTART AND WINDOWSTART < 5000").value();
  CHECK(both.earliest_start == 1000);
  CHECK(both.latest_start == 5000);
  CHECK(plan_where("WINDOWSTART > 1000 OR V = 1").value().earliest_start == 0);
  CHECK(plan_where("WINDOWSTART <> 1000").value().earliest_start == 0);
}

}  // namespace
}  // namespace highwater::sql
