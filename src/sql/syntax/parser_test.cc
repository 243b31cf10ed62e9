#include "sql/syntax/parser.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <iterator>
#include <ostream>
#include <random>

namespace highwater::sql {
namespace {

std::string formatted(std::string_view text) {
  const auto expr = parse_expression(text);
  return expr ? to_sql(**expr) : expr.error().message();
}

std::string outcome(std::string_view text, const Variables& variables = {}) {
  const auto statement = parse_statement({text}, &variables);
  return statement ? statement->text : statement.error().message();
}

std::string repeated(std::string_view text, std::size_t count) {
  std::string out;
  while (count-- > 0) out += text;
  return out;
}

TEST_CASE("a syntax error tells how much of its text quotes the statement") {
  const Error error = parse_statement({"CREATE SINK CONNECTOR c WITH ('password' 'hunter2');"}).error();
  const std::size_t quote = error.text.size() - error.quote_bytes;
  CHECK(error.text.substr(quote).starts_with(", but found ''hunter2''."));
  CHECK(!error.text.substr(0, quote).contains("hunter2"));
  CHECK(parse_expression("1 +").error().quote_bytes == 0);
}

TEST_CASE("operators bind by SQL's precedence") {
  CHECK(formatted("a - b - c * -2") == "((A - B) - (C * -2))");
  CHECK(formatted("not a = 1 or b and c") == "((NOT (A = 1)) OR (B AND C))");
  CHECK(formatted("a not between 1 and 2 and b") == "((NOT (A BETWEEN 1 AND 2)) AND B)");
  CHECK(formatted("-s.a->b[1] || 'it''s'") == "CONCAT((-S.A->B[1]), 'it''s')");
  CHECK(formatted("dateadd(day, day, \"x\")") == "DATEADD(DAYS, `DAY`, `x`)");
}

TEST_CASE("a formatted query with subqueries parses to the same text") {
  const std::string text =
      "WITH A AS (SELECT COUNT(DISTINCT X) FILTER (WHERE Y), COUNT(*) FILTER (WHERE Z)\nFROM S),\n"
      "B AS (SELECT ROW_NUMBER() OVER (PARTITION BY X, Y ORDER BY Z DESC NULLS LAST, X) AS N\nFROM A)\n"
      "SELECT *\nFROM (SELECT *\nFROM B), A AS C\nLEFT JOIN (SELECT *\nFROM T) AS D ON X";
  const Query query = *parse_statement({text}).value().query;
  CHECK(to_sql(query) == text);
  CHECK(named_sources(query).size() == 2);
  CHECK(outcome(repeated("SELECT * FROM (", 50'000)).contains("nested at most 32"));
}

std::string reformatted(std::string_view text) {
  const auto statement = parse_statement({text});
  if (!statement) return statement.error().message();
  std::string first = to_sql(*statement->query);
  CHECK(to_sql(*parse_statement({first}).value().query) == first);
  std::ranges::replace(first, '\n', ' ');
  return first;
}

TEST_CASE("the spellings of standard SQL parse, and survive formatting") {
  CHECK(formatted("-1::numeric / a::double precision") == "(((-1)::NUMERIC) / (A::DOUBLE))");
  CHECK(formatted("t - interval '90' minutes + interval '1 year'") ==
        "((T - INTERVAL '90 MINUTES') + INTERVAL '12 MONTHS')");
  CHECK(formatted("(a).b.c || j->'x'->>0") == "CONCAT(A->B->C, JSON_GET_TEXT(JSON_GET(J, 'x'), 0))");
  CHECK(reformatted("SELECT SUM(a) OVER w n FROM s WINDOW w AS (ORDER BY t RANGE INTERVAL '1' SECOND PRECEDING)") ==
        "SELECT SUM(A) OVER (ORDER BY T RANGE BETWEEN 1000 PRECEDING AND CURRENT ROW) AS N FROM S");
  CHECK(reformatted("SELECT * FROM TABLE(HOP(TABLE s, DESCRIPTOR(s.t), INTERVAL '1 h', INTERVAL 1 DAY, "
                    "-INTERVAL '8 hours')) w") ==
        "SELECT * FROM HOP(S, T, INTERVAL '1 HOURS', INTERVAL '1 DAYS', INTERVAL '-8 HOURS') AS W");
  CHECK(reformatted("SELECT * FROM TABLE(HOP(DATA => TABLE s, TIMECOL => DESCRIPTOR(t), SLIDE => INTERVAL '1 h', "
                    "SIZE => INTERVAL 1 DAY)) w") ==
        reformatted("SELECT * FROM HOP(s, t, INTERVAL '1 h', INTERVAL 1 DAY) w"));
  CHECK(reformatted("SELECT a FROM s UNION ALL SELECT b FROM t ORDER BY 1 OFFSET 2 ROWS FETCH FIRST 3 ROWS ONLY") ==
        "SELECT * FROM (SELECT A FROM S UNION ALL (SELECT B FROM T)) ORDER BY 1 LIMIT 3 OFFSET 2");
  CHECK(reformatted("SELECT DISTINCT 1 FROM s CROSS JOIN UNNEST(a) u (e) JOIN t FOR SYSTEM_TIME AS OF s.t c ON x") ==
        "SELECT DISTINCT 1 FROM S, UNNEST(A) AS U (E) INNER JOIN T FOR SYSTEM_TIME AS OF S.T AS C ON X");
  CHECK(reformatted("SELECT 1") == "SELECT 1");
  CHECK(reformatted("SELECT DISTINCT ON (a, 2) -a ^ 2 * 3 FROM UNNEST(x, y) u (a) LIMIT '7'::int / 2 OFFSET NULL") ==
        "SELECT DISTINCT ON (A, 2) (POWER((-A), 2) * 3) FROM UNNEST(X, Y) AS U (A, UNNEST_2) LIMIT 3");
}

TEST_CASE("the words of standard SQL are still names") {
  for (const std::string word : {"UNION", "CROSS", "FOR", "OFFSET", "FETCH", "OVER", "INTERVAL", "LATERAL", "UNNEST",
                                 "TUMBLE", "TABLE", "SIMILAR", "ILIKE", "EXTRACT", "TIMESTAMP", "ROWS"}) {
    CHECK(reformatted("SELECT " + word + " " + word + ", F(X) " + word + " FROM " + word + " A JOIN S " + word +
                      " ON X EMIT CHANGES") == "SELECT " + word + " AS " + word + ", F(X) AS " + word + " FROM " +
                                                   word + " AS A INNER JOIN S AS " + word + " ON X EMIT CHANGES");
    CHECK(reformatted("SELECT 1 FROM S " + word + " JOIN T ON X") ==
          "SELECT 1 FROM S AS " + word + " INNER JOIN T ON X");
  }
}

TEST_CASE("the sources of a query include those of unions and of IN") {
  const auto statement = parse_statement(
      {"SELECT 1 FROM a, UNNEST(x) WHERE (k IN (SELECT k FROM b)) IN (SELECT k FROM c) UNION ALL SELECT 1 FROM d"});
  CHECK(named_sources(*statement.value().query).size() == 4);
  CHECK(outcome("SELECT 1 FROM a" + repeated(" UNION ALL SELECT 1 FROM a", 130)).contains("at most 128 subqueries"));
  CHECK(outcome("SELECT 1 FROM a" + repeated(" UNION SELECT 1 FROM a", 40)).contains("nested at most 32"));
  CHECK(outcome(repeated("SELECT 1 FROM a WHERE k IN (", 5000)).contains("nested at most 4"));
  CHECK(outcome(repeated("(", 5000) + "SELECT 1").contains("nested at most 32"));
}

TEST_CASE("every kind of statement parses") {
  const auto parts = split_statements(R"(
    CREATE SOURCE TABLE IF NOT EXISTS t (k INT PRIMARY KEY, h BYTES HEADER('a;b')) WITH (a=1);
    CREATE OR REPLACE STREAM s AS SELECT * FROM t; INSERT INTO s WITH (query_id='q') SELECT a FROM t;
    INSERT INTO s (a) VALUES (1); DELETE FROM t WHERE k IN (1, 2);
    DROP TABLE IF EXISTS t DELETE TOPIC; ALTER STREAM s ADD COLUMN a INT, ADD b INT;
    CREATE TYPE p AS STRUCT<a MAP<STRING, ARRAY<DECIMAL(4, 2)>>>; DROP TYPE p; -- a comment;
    CREATE OR REPLACE FUNCTION f(a INT, b ARRAY<p>) RETURNS INT RETURN a + 1; DROP FUNCTION IF EXISTS f;
    CREATE OR REPLACE VIEW m.v (a) AS SELECT 1; DROP VIEW IF EXISTS db.m.v CASCADE; ALTER TABLE m.v RENAME TO w;
    CREATE SCHEMA IF NOT EXISTS m; DROP SCHEMA m RESTRICT;
    CREATE SOURCE d FROM POSTGRES 'postgres://u@localhost/d'; DROP SOURCE d CASCADE;
    CREATE UNIQUE INDEX IF NOT EXISTS i ON m.v USING btree (a, b DESC) INCLUDE (c); DROP INDEX IF EXISTS m.i;
    TERMINATE ALL; PAUSE q; RESUME q; ALTER SYSTEM 'a'='b'; SELECT a->*, t.* FROM t; EXPLAIN SELECT 1 FROM t;
    SET 'a'='b'; UNSET 'a'; DEFINE a='b'; UNDEFINE a; /* another; */ LIST TABLES EXTENDED; SHOW ALL TOPICS;
    SHOW QUERIES; SHOW FUNCTIONS; SHOW PROPERTIES; SHOW TYPES; SHOW VARIABLES; SHOW SOURCES; SHOW SINK CONNECTORS;
    SHOW CONNECTOR PLUGINS; DESCRIBE s EXTENDED; DESCRIBE STREAMS; DESCRIBE FUNCTION abs; DESCRIBE CONNECTOR c;
    CREATE SINK CONNECTOR c WITH ("a.b"='c'); DROP CONNECTOR c; PRINT my-topic.v1 FROM BEGINNING INTERVAL 2 LIMIT 3;
    RUN SCRIPT 'f'; ASSERT NOT EXISTS TOPIC t TIMEOUT 1 SECOND; ASSERT SCHEMA SUBJECT 's' ID 1;
    REFRESH MATERIALIZED VIEW CONCURRENTLY v;)");
  REQUIRE(parts.size() == std::to_underlying(StatementKind::refresh_view) + 1);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const auto statement = parse_statement(parts[i]);
    REQUIRE_MESSAGE(statement, outcome(parts[i].text));
    CHECK(statement->kind == static_cast<StatementKind>(i));
  }
  CHECK_FALSE(split_statements("SELECT 'a;")[0].terminated);
}

TEST_CASE("the words of DELETE and CREATE FUNCTION are still names") {
  for (const char* text : {"SELECT return, returns, delete AS function FROM function return;",
                           "CREATE STREAM function (returns INT, return INT);",
                           "CREATE FUNCTION returns(return INT) RETURNS returns RETURN return;"})
    CHECK(outcome(text) == text);
}

TEST_CASE("a formatted query is the text it came from") {
  const std::string text =
      "SELECT A.*, COUNT(*) AS `n`\nFROM S AS A\nFULL JOIN B WITHIN (1 DAYS, 90 MINUTES) GRACE PERIOD 2 HOURS ON (X = "
      "Y)"
      "\nWINDOW HOPPING (SIZE 2 SECONDS, ADVANCE BY 1 SECONDS, RETENTION 1 DAYS)\nWHERE Z\nGROUP BY (X + 1), Y"
      "\nHAVING true\nEMIT FINAL\nLIMIT 3";
  CHECK(to_sql(*parse_statement({text}).value().query) == text);
}

TEST_CASE("a syntax error has line, column and the nearest keyword") {
  CHECK(outcome("SELECT 'é' AS a\r\n  FORM s;") ==
        "line 2:3: Syntax error: expected 'FROM', but found 'FORM'. Did you mean FROM instead of FORM?");
  CHECK(outcome("SELECT * FROM s WHRE a;").ends_with("Did you mean WHERE instead of WHRE?"));
  CHECK(outcome("SELCT 1;").contains("Did you mean SELECT"));
  CHECK(outcome("SELECT 'é', 'a") == "line 1:13: This quote is never closed.");
}

TEST_CASE("ORDER BY has a direction and a place for nulls, and ORDER is still a name") {
  const auto query = [](const char* text) { return to_sql(*parse_statement({text}).value().query); };
  CHECK(
      query("SELECT * FROM s ORDER BY 1 ASC NULLS LAST, 2 DESC NULLS FIRST, 3 NULLS FIRST, 4 DESC NULLS LAST LIMIT 5;")
          .ends_with("\nORDER BY 1, 2 DESC, 3 NULLS FIRST, 4 DESC NULLS LAST\nLIMIT 5"));
  CHECK(query("SELECT a order FROM s order;") == query("SELECT a AS order FROM s AS order;"));
}

TEST_CASE("an error explains the syntax of other dialects") {
  CHECK(outcome("SELECT ABS(SELECT a FROM t) FROM s;").contains("parentheses of its own"));
  CHECK(outcome("INSERT INTO s VALUES ((SELECT 1));").contains("only in a query"));
  CHECK(outcome("SELECT * FROM s MATCH_RECOGNIZE (PATTERN (a));").contains("MATCH_RECOGNIZE is not supported"));
  CHECK(outcome("SELECT a FROM s NATURAL JOIN t;").contains("USING"));
  CHECK(outcome("SELECT a FROM s JOIN t u USING a;").contains("USING (x)"));
  CHECK(outcome("SELECT a FROM TABLE(CUMULATE(TABLE s));").contains("TUMBLE, HOP and UNNEST"));
  CHECK(outcome("ALTER VIEW v OWNER TO a;").contains("Write RENAME TO"));
  CHECK(parse_statement({"CREATE OR REPLACE MATERIALIZED VIEW v WITH (a=1) AS SELECT a FROM s;"}).value().is_view);
  CHECK(parse_statement({"DROP MATERIALIZED VIEW IF EXISTS v DELETE TOPIC;"}).value().is_view);
  CHECK(outcome("CREATE STREAM s AS SELECT 1;").contains("Only a pull query"));
  CHECK(outcome("CREATE STREAM s (a CHAR(3));").contains("Use VARCHAR"));
  CHECK(outcome("CREATE TABLE t (a INT) WITH (kafka_topic 'a');").contains("expected '='"));
  CHECK(outcome("UPDATE t SET a = 1;").contains("Records cannot be changed"));
  CHECK(parse_statement({"INSERT INTO s VALUES (1), (2);"}).value().rows.size() == 2);
  CHECK(outcome("SELECT \u2018a\u2019 FROM s;").contains("typographic quotes"));
}

TEST_CASE("size and nesting are limited, and long flat lists are not") {
  for (const char* opening : {"(", "NOT ", "- ", "f(", "ARRAY[", "CASE ", "f(x => "}) {
    CHECK(formatted(repeated(opening, 5000)).contains("nested at most"));
  }
  CHECK(formatted("CAST(a AS " + repeated("ARRAY<", 5000)).contains("nested at most"));
  for (const char* link : {"+1", "->b", "[1]"}) CHECK(formatted("a" + repeated(link, 5000)).contains("at most 400"));
  CHECK(parse_expression("a" + repeated(" OR a", 5000)).value()->depth < 20);
  CHECK(outcome(std::string(max_statement_bytes + 1, ' ')).contains("longer than"));
  CHECK(outcome("SET '" + repeated("${a}", 9000) + "'", {{"a", std::string(9000, 'x')}}).contains("longer than"));
}

TEST_CASE("a variable cannot change the structure of a statement") {
  const Variables variables = {{"name", "s"}, {"text", "x' OR '"}, {"n", "-1"}};
  CHECK(outcome("SELECT '${text}$${n}${x}', 1-${n} FROM ${NAME};", variables) ==
        "SELECT 'x'' OR ''${n}${x}', 1- -1 FROM s;");
  CHECK(outcome("SELECT ${text} FROM s;", variables).contains("one name or literal"));
  CHECK(outcome("SELECT ${nme} FROM s;", variables).ends_with("Did you mean NAME?"));
}

TEST_CASE("random tokens are refused or survive formatting") {
  constexpr std::string_view tokens[] = {"a",  "1",   "`b c`", "'x'",  ".5",     "-",       "*",  "(",
                                         ")",  "[1]", "->",    "NOT",  "OR",     "IS NULL", "f(", ",",
                                         "=>", "<",   "||",    "LIKE", "ARRAY[", "]",       ".",  "IN ("};
  std::seed_seq seed{7};
  std::mt19937 random(seed);
  int accepted = 0;
  for (int round = 0; round < 10'000; ++round) {
    std::string text;
    for (auto count = 2 + random() % 5; count > 0; --count) text.append(tokens[random() % std::size(tokens)]) += ' ';
    const auto expr = parse_expression(text);
    if (!expr) continue;
    ++accepted;
    CHECK_MESSAGE(same_expr(**expr, *parse_expression(to_sql(**expr)).value()), text);
  }
  CHECK(accepted > 50);
}

}  // namespace
}  // namespace highwater::sql
