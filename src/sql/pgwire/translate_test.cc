#include "sql/pgwire/translate.h"

#include <doctest/doctest.h>

#include "sql/expression/binder.h"
#include "sql/syntax/parser.h"

namespace highwater::sql::pg {
namespace {

// A text parameter on its way through the binary format and the engine.
std::string echo(Oid type, const std::string& text) {
  const PgResult<Value> value = decode_value(text, type, Format::text);
  if (!value) return std::string(value.error().code);
  std::string binary, result, error;
  REQUIRE(encode_value(binary, *value, type, Format::binary));
  const Translation query =
      translate(*read_tokens("SELECT $1", 9), {&type, 1}, std::vector{Parameter{binary, Format::binary}}).value();
  const BoundExpr bound = bind_expression(*parse_statement({query.text}).value().query->select[0].expr,
                                          {.rules = ExpressionRules().standard()})
                              .value();
  REQUIRE(encode_value(result, bound.evaluate({}, error), oid_of(bound.type()), Format::text));
  return result + error;
}

std::string inferred_types(std::string_view text) {
  Catalog catalog;
  catalog.sources["T"] =
      std::make_shared<Source>(Source{.name = "T", .columns = *parse_schema("D DATE, K INT KEY, V DOUBLE")});
  std::vector<Oid> types(first_statement(text).parameters);
  const Translation translation = translate_with_placeholders(*read_tokens(text, 999), types).value();
  infer_parameter_types(parse_statement({translation.text}).value(), catalog, ExpressionRules().standard(), types);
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

TEST_CASE("quoted names change their case, except in a connector's settings") {
  const auto text_of = [](std::string_view text) { return translate(*read_tokens(text, 99), {}, {}).value().text; };
  CHECK(text_of(R"(SELECT "a", "B", "Cd", `e`, E'\'' FROM t)") == R"(SELECT "A", "b", "Cd", `e`, '''' FROM t;)");
  CHECK(text_of(R"(CREATE SINK CONNECTOR "a" WITH ("topics"='t'))") ==
        R"(CREATE SINK CONNECTOR "a" WITH ("topics"='t');)");
}

}  // namespace
}  // namespace highwater::sql::pg
