#include "sql/pgwire/parameters.h"

#include <doctest/doctest.h>

#include "sql/expression/binder.h"
#include "sql/pgwire/results.h"

namespace highwater::sql::pg {
namespace {

PgResult<ParsedStatement> parsed(std::string_view text, const Binding& binding = {}, const ParseOptions& options = {}) {
  return parse(*read_tokens(text, 999), binding, options);
}

// A text parameter on its way through the binary format and the engine.
std::string echo(Oid type, const std::string& text) {
  const PgResult<Value> value = decode_value(text, type, Format::text);
  if (!value) return std::string(value.error().code);
  std::string binary, result, error;
  REQUIRE(encode_value(binary, *value, type, Format::binary));
  const ParsedStatement query = parsed("SELECT $1", {{type}, {{binary, Format::binary}}}).value();
  const BoundExpr bound =
      bind_expression(*query.statement.query->select[0].expr, {.rules = ExpressionRules().standard()}).value();
  REQUIRE(encode_value(result, bound.evaluate({}, error), oid_of(bound.type()), Format::text));
  return result + error;
}

std::string inferred_types(std::string_view text) {
  Catalog catalog;
  catalog.sources["T"] =
      std::make_shared<Source>(Source{.name = "T", .columns = *parse_schema("D DATE, K INT KEY, V DOUBLE")});
  ParsedStatement result =
      parsed(text, {std::vector<Oid>(first_statement(text).parameters)}, {Parameters::placeholders}).value();
  std::vector<Oid>& types = result.types;
  infer_parameter_types(result.statement, catalog, ExpressionRules().standard(), types);
  std::string names;
  for (const Oid type : types) names += type_text(type) + ';';
  return names;
}

TEST_CASE("a parameter of each type keeps its value") {
  const std::pair<Oid, std::string> cases[] = {{oids::boolean, "t"},
                                               {oids::int4, "-2147483648"},
                                               {oids::int8, "-9223372036854775808"},
                                               {oids::float8, "5e-324"},
                                               {oids::float8, "NaN"},
                                               {oids::float8, "-Infinity"},
                                               {oids::numeric, "0"},
                                               {oids::numeric, "0.00"},
                                               {oids::numeric, "-0.000010"},
                                               {oids::numeric, "100000000"},
                                               {oids::numeric, "12345678901234567890.12345"},
                                               {oids::text, "'); DROP TABLE t; -- \\' ${x}"},
                                               {oids::bytea, "\\x00ff27"},
                                               {oids::bytea, "\\x"},
                                               {oids::date, "0001-01-01"},
                                               {oids::time, "00:00:00"},
                                               {oids::timestamp, "1969-12-31 23:59:59.99"},
                                               {oids::text_array, R"({a,"",NULL,"NULL","\"\\ ,"})"},
                                               {oids::text_array, "{}"}};
  for (const auto& one : cases) CHECK(echo(one.first, one.second) == one.second);
  CHECK(echo(oids::timestamp, "2024-02-29 13:25:00.123999+01") == "2024-02-29 13:25:00.123");
  CHECK(echo(oids::timestamptz, "2024-02-29 13:25:00+01") == "2024-02-29 12:25:00");
}

TEST_CASE("a parameter that is not of its type is refused") {
  const std::pair<Oid, std::string> cases[] = {
      {oids::int4, "1 OR TRUE"}, {oids::int4, "2147483648"},  {oids::numeric, "1e9999"},
      {oids::text, "\xff"},      {oids::date, "2023-02-29"},  {oids::date, "2023-02-01 BC"},
      {oids::bytea, "\\x0"},     {oids::text_array, "{{a}}"}, {oids::text_array, "{\"a}"}};
  for (const auto& one : cases) CHECK(echo(one.first, one.second) == "22P02");
}

TEST_CASE("an unspecified parameter gets the type of its context") {
  CHECK(inferred_types("SELECT $1, $2::int8 FROM t WHERE k = ANY($3) AND d BETWEEN $4 AND $4 AND $5 LIMIT $6") ==
        "text;bigint;integer[];date;boolean;bigint;");
  CHECK(inferred_types("SELECT k FROM (SELECT d AS k, v FROM t) x WHERE x.k > $1 GROUP BY k HAVING COUNT(*) > $2 OR "
                       "SUM(v) * $3 < $4") == "date;bigint;double precision;double precision;");
  // The rights to the source T are not checked for this query.
  CHECK(inferred_types(
            "WITH RECURSIVE t(d) AS (SELECT 'x' UNION ALL SELECT 'x' FROM t WHERE d = $1) SELECT * FROM t") != "date;");
  CHECK(inferred_types("SELECT ROUND(v, $1), ABS($2), LCASE($3) FROM t") == "integer;double precision;text;");
  CHECK(inferred_types("INSERT INTO t VALUES ($1, $2, CAST($3 AS DECIMAL(4, 2)))") == "integer;date;numeric;");
  CHECK(inferred_types("DELETE FROM public.t WHERE \"k\" IN ($1, $2)") == "integer;integer;");
}

TEST_CASE("a command is stored in ksqlDB's spelling, and a connector's settings keep their case") {
  const auto text_of = [](std::string_view text) { return parsed(text).value().statement.text; };
  CHECK(text_of(R"(CREATE VIEW "v" AS SELECT "a", "B", "Cd", `e`, E'\'' FROM public.t)") ==
        R"(CREATE VIEW "V" AS SELECT "A", "b", "Cd", `e`, '''' FROM t;)");
  CHECK(text_of(R"(CREATE SINK CONNECTOR "a" WITH ("topics"='t'))") ==
        R"(CREATE SINK CONNECTOR "a" WITH ("topics"='t');)");
  CHECK(text_of(R"(SELECT "a" FROM public.t)") == R"(SELECT "a" FROM public.t)");
}

TEST_CASE("each of PostgreSQL's own forms is the same query in a command") {
  const Binding binding{{oids::int4, oids::text, oids::text_array, oids::interval, oids::bytea, oids::text_array},
                        {{"7"}, {"it's"}, {R"({a,"b'"})"}, {"1 day"}, {"\\x00"}, {"{}"}}};
  const std::pair<std::string, std::string> cases[] = {
      {"SELECT ALL a, count(ALL b) FROM ONLY t", "SELECT a, count(b) FROM t"},
      {"SELECT a ISNULL, \"b\"NOTNULL FROM t", "SELECT a IS NULL, b IS NOT NULL FROM t"},
      {"SELECT db.public.t.a, public.t.*, pg_catalog.lower(b)::pg_catalog.text FROM db.public.t",
       "SELECT t.a, t.*, lower(b)::text FROM t"},
      {"SELECT s.t.a FROM s.t, LATERAL pg_catalog.unnest(b) u", "SELECT t.a FROM s.t, unnest(b) u"},
      {"WITH t AS (SELECT 1) SELECT 1 FROM public.t", "WITH t AS (SELECT 1) SELECT 1 FROM public.t"},
      {"SELECT t.from AS select, größe, a$b FROM t", "SELECT t.`FROM` AS `SELECT`, `GRößE`, `A$B` FROM t"},
      {"SELECT a@>b, a<@b, a OPERATOR(pg_catalog.=) b /* /* */ */ FROM t", "SELECT a @> b, a <@ b, a = b FROM t"},
      {"SELECT a COLLATE pg_catalog.\"C\", 'x' COLLATE pg_catalog.default FROM t", "SELECT a COLLATE 'C', 'x' FROM t"},
      {"SELECT 1 FROM t WHERE EXISTS (SELECT FROM u) AND a IN ((SELECT 1)) AND (a, b) IN ((SELECT 1, 2))",
       "SELECT 1 FROM t WHERE EXISTS (SELECT 1 FROM u) AND a IN (SELECT 1) AND (a, b) IN (SELECT 1, 2)"},
      {"SELECT a = ANY($3), a<>ALL(ARRAY[b, $2]), a = ANY('{1}'::int[]), a = ANY($6) FROM t",
       "SELECT a IN ('a', 'b'''), a NOT IN (b, 'it''s'), a IN (CAST('1' AS INTEGER)), a = ANY(ARRAY[]) FROM t"},
      {"SELECT $4, '2 hours'::interval, $$a'b$$, a->>'k'::text, a->$2, $5 FROM t",
       "SELECT INTERVAL '1 day', INTERVAL '2 hours', 'a''b', a->>'k', a->'it''s', TO_BYTES('AA==', 'base64') FROM t"},
      {"SELECT a = ANY($3) = true, @b,\u00a0c\u00a0FROM t", "SELECT a IN ('a', 'b''') = true, @b, c FROM t"},
      {"SELECT a SIMILAR TO $2, a ILIKE $2, trim(BOTH $2 FROM a) FROM t LIMIT $1 + 1 OFFSET $1",
       "SELECT a SIMILAR TO 'it''s', a ILIKE 'it''s', trim(BOTH 'it''s' FROM a) FROM t LIMIT 8 OFFSET 7"}};
  for (const auto& one : cases) {
    CAPTURE(one.first);
    const std::string expected = to_sql(*parse_statement({one.second}).value().query);
    for (const std::string& text : {one.first, "CREATE VIEW v AS " + one.first}) {
      const PgResult<ParsedStatement> result = parsed(text, binding);
      CHECK((result ? to_sql(*result->statement.query) : result.error().text) == expected);
    }
  }
}

TEST_CASE("only the parameters in WHERE stay open") {
  const Binding binding{{oids::int4, oids::int4, oids::int4}, {{"1"}, {"2"}, {"3"}}};
  const ParsedStatement query =
      parsed("SELECT $1 FROM t WHERE a IN (SELECT $1) AND k = $2 LIMIT $3", binding, {Parameters::open}).value();
  CHECK(query.bound == std::set<std::size_t>{0, 2});
  CHECK(to_sql(constants_for(query.open, binding).value()) == "2");
}

TEST_CASE("an error in a command points into the client's text") {
  const std::string text = "CREATE VIEW v AS SELECT $$a$$, '1'::int,\n 'é'::varchar, b FROM public.t";
  const ParsedStatement view = parsed(text).value();
  const Position column = view.statement.query->select[3].expr->position;
  CHECK(error_in(text, invalid("", column).error(), view.places).offset == text.find("b FROM"));
  CHECK(parsed("SELECT 1, 'x'::int").error().offset == 10);
}

TEST_CASE("a parameter counts towards the statement's length at each use") {
  const Binding binding{{oids::text}, {{std::string(max_statement_bytes / 2, 'a')}}};
  CHECK(parsed("SELECT $1", binding));
  CHECK(parsed("SELECT $1, $1", binding).error().code == sqlstate::program_limit);
  CHECK(parsed("SELECT a SIMILAR TO $1, a SIMILAR TO $1", binding).error().code == sqlstate::program_limit);
  CHECK(parsed("SELECT 1 WHERE a IN ($1, $1)", binding, {Parameters::open}).error().code == sqlstate::program_limit);
}

}  // namespace
}  // namespace highwater::sql::pg
