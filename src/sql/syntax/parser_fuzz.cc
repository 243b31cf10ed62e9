// Input: a SQL script. Each statement is refused with a position, or parses; a query survives formatting.
#include "common/foundation/base/check.h"
#include "sql/syntax/parser.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  sql::Variables variables;
  for (const sql::StatementText& text : sql::split_statements(as_text(input))) {
    const auto statement = sql::parse_statement(text, &variables);
    if (!statement) {
      HW_CHECK(!statement.error().text.empty() && statement.error().position.line > 0);
      continue;
    }
    if (statement->kind == sql::StatementKind::define) variables[statement->name] = statement->value;
    if (!statement->query) continue;
    const std::string formatted = sql::to_sql(*statement->query);
    if (formatted.size() > sql::max_statement_bytes) continue;
    // The formatter adds parentheses, which count as nesting.
    const auto again = sql::parse_statement({formatted});
    HW_CHECK(again ? sql::to_sql(*again->query) == formatted : again.error().text.contains("nested at most"));
  }
}

static std::vector<Input> seeds() {
  std::vector<Input> all;
  for (const std::string_view text : {
           "CREATE TABLE t (k INT PRIMARY KEY, v STRUCT<a MAP<STRING, ARRAY<DECIMAL(4, 2)>>>) WITH (format='json');",
           "DEFINE a='b'; SELECT ${a}, '${a}$${a}', `x`->*, s.* /* c */ FROM s PARTITION BY (a, b); -- d",
           "SELECT COUNT(*) n FROM a LEFT JOIN b WITHIN (1 DAY, 2 HOURS) GRACE PERIOD 1 SECOND ON a.k = b.k;",
           "SELECT k FROM s WINDOW HOPPING (SIZE 2 DAYS, ADVANCE BY 1 DAY) GROUP BY k HAVING x EMIT FINAL LIMIT 1;",
           "SELECT CASE WHEN a NOT IN (1, -.5, 1e3) THEN CAST(b[1] AS INT) ELSE REDUCE(c, 0, (s, x) => s % x) END FROM "
           "s;",
           "SELECT MAP('a':=ARRAY[STRUCT(f:=NULL)]) FROM s WHERE a LIKE 'b' ESCAPE '!' OR b || c BETWEEN 1 AND -d;",
           "CREATE FUNCTION f(a INT, b ARRAY<INT>) RETURNS INT RETURN a + b[1]; DELETE FROM t WHERE k IN (f(1), 2);",
           "WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT n & 1 FROM r) SELECT ARRAY(SELECT n::int[] FROM r) FROM r;",
           "SELECT 1 FROM f(1) WITH ORDINALITY a(b, c) JOIN (pg_catalog.d LEFT JOIN e ON x) ON b = ANY(y), UNNEST(z) "
           "u;",
           "INSERT INTO s (a) VALUES (1); PRINT a-b FROM BEGINNING; EXPLAIN SELECT 1 FROM s; ASSERT SCHEMA ID 1;",
       }) {
    all.emplace_back(text.begin(), text.end());
  }
  return all;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
