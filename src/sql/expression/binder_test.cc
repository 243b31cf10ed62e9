#include "sql/expression/binder.h"

#include <doctest/doctest.h>

#include <array>
#include <bit>
#include <cmath>
#include <cstdlib>
#include <random>

#include "sql/functions/registry.h"
#include "sql/syntax/parser.h"

namespace highwater::sql {
namespace {

std::string outcome_of(const std::string& text) {
  const auto bound = bind_expression(*parse_expression(text).value(), {});
  if (!bound) return "refused";
  std::string error;
  const Value value = bound->evaluate({}, error);
  return error.empty() ? value_text(value, bound->type()) : "fails";
}

void check_outcomes(std::initializer_list<std::pair<std::string, std::string>> cases) {
  for (const auto& item : cases) CHECK_MESSAGE(outcome_of(item.first) == item.second, item.first);
}

TEST_CASE("operators and casts have Java's results") {
  check_outcomes({
      {"2147483647 + 1", "-2147483648"},
      {"-9223372036854775808 / -1", "-9223372036854775808"},
      {"-7 % 3", "-1"},
      {"1 / 0", "fails"},
      {"1e0 / 0", "Infinity"},
      {"2.0 / 3.0", "0.666667"},
      {"1.10 * 3", "3.30"},
      {"CAST(1e30 AS INT)", "2147483647"},
      {"CAST('3000000000' AS INT)", "fails"},
      {"CAST(99.95 AS DECIMAL(3, 1))", "fails"},
      {"CAST(STRUCT(a := ARRAY[1e7], b := MAP('k' := 1)) AS STRING)", "Struct{A=[1.0E7],B={k=1}}"},
      {"CAST(NULL AS INT) <> 1", "false"},
      {"'😀' < CHR(65000)", "true"},
      {"7 IN ('7.00', 8)", "true"},
      {"CASE 1 + 1 WHEN REDUCE(ARRAY[1], 0, (s, x) => x) THEN 'a' WHEN 2 THEN 'b' END", "b"},
      {"ARRAY[4, 5, 6][-1]", "6"},
      {"TRANSFORM(ARRAY[1, 2], x => REDUCE(ARRAY[10, 20], 0, (s, y) => s + x * y))", "[30, 60]"},
      {"FILTER(MAP('a' := 1, 'b' := 2), (k, v) => v * 2 BETWEEN 3 AND 5)", "{b=2}"},
      {"1 = '1'", "refused"},
      {"ARRAY[]", "refused"},
      {"FILTER(ARRAY[1], (k, v) => true)", "refused"},
  });
}

TEST_CASE("functions compute their documented results") {
  check_outcomes({
      {"ARRAY[LEN('a😀'), INSTR('😀ab ab', 'ab', -1, 2), FIELD('y', 'x', 'y')]", "[3, 3, 2]"},
      {"SUBSTRING('é😀z', 2, 2) + LPAD('x', 4, 'äb')", "😀äbäx"},
      {"UCASE('ﬁnŉ')", "FINʼN"},
      {"UCASE('straße') + LCASE(' ΟΔΟΣ') + INITCAP(' éTÉ x')", "STRASSE οδος Été X"},
      {"MASK_KEEP_RIGHT('Ab-1234', 2) + MASK_LEFT('Äb1b', 3, '*', NULL, '#', NULL)", "Xx-nn34*b#b"},
      {"REPLACE('ab', '', '-')", "-a-b-"},
      {"SPLIT_TO_MAP('a=1;b;a=2', ';', '=')", "{a=2}"},
      {"REGEXP_SPLIT_TO_ARRAY(',a,,', ',')", "[, a, , ]"},
      {"ARRAY_LENGTH(REGEXP_EXTRACT_ALL('é', LPAD('', 100000, 'é')))", "100000"},
      {"MD5('a')", "0cc175b9c0f1b6a831c399e269772661"},
      {"INT_FROM_BYTES(TO_BYTES('feffffff', 'hex'), 'LITTLE_ENDIAN')", "-2"},
      {"UUID() = UUID()", "false"},
      {"ARRAY[ROUND(-2.5e0), ROUND(1.005e0, 2), TRUNC(199e0, -2), POWER(2, 3)]", "[-2.0, 1.01, 100.0, 8.0]"},
      {R"(JSON_CONCAT('{"a":1,"b":2}', '{"a":[3]}') + JSON_CONCAT('[1]', '{}'))", R"({"a":[3],"b":2}[1,{}])"},
      {R"(EXTRACTJSONFIELD('{"a.b":[0,{"c":1.50}]}', '$["a.b"][1].c'))", "1.50"},
      {"URL_EXTRACT_PARAMETER('x://u@[::1]:7/p?a%26=b%3D#f', 'a&')", "b="},
      {"URL_EXTRACT_HOST('http://a b/')", "null"},
      {"CONVERT_TZ('2024-07-01T12', 'Europe/Berlin', 'Asia/Tokyo')", "2024-07-01T19:00:00.000"},
      {"FORMAT_DATE(DATESUB(DAYS, 1, '2024-03'), 'd MMM')", "29 Feb"},
      {"ENTRIES(MAP_UNION(MAP('b' := 1), MAP('a' := 2)), true)[1]->V", "2"},
      {"ARRAY_EXCEPT(GENERATE_SERIES(9, 1, -3), ARRAY[6])", "[9, 3]"},
  });
}

TEST_CASE("a decimal result has the scale and at most the precision of its type") {
  check_outcomes({
      {"IFNULL(1.5, 2.25)", "1.50"},
      {"LEAST(1.5, 2.25)", "1.50"},
      {"ROUND(0.4)", "0"},
      {"CEIL(CAST(9.9 AS DECIMAL(3, 1)))", "10.0"},
      {"CEIL(9.9)", "fails"},
      {"ROUND(9.9)", "fails"},
      {"ROUND(-99.96, 1)", "fails"},
  });
}

TEST_CASE("results that would be huge fail instead") {
  check_outcomes({
      {"LPAD('', 2000000000, 'x')", "fails"},
      {"GENERATE_SERIES(-9223372036854775808, 9223372036854775807)", "fails"},
      {"REDUCE(GENERATE_SERIES(1, 99), 'x', (s, i) => s + s)", "fails"},
      {"REGEXP_REPLACE(LPAD('', 99999, 'x'), '(?=(.*))', '$1$1')", "fails"},
  });
}

TEST_CASE("every function survives extreme arguments") {
  const std::vector<std::string> samples{"NULL",
                                         "0",
                                         "-2147483648",
                                         "2147483647",
                                         "-9223372036854775808",
                                         "-0.5",
                                         "0e0 / 0",
                                         "''",
                                         "'😀%'",
                                         "'hex'",
                                         "true",
                                         "ARRAY['', NULL]",
                                         "MAP('' := 1)",
                                         "TO_BYTES('ff', 'hex')",
                                         "FROM_DAYS(2147483647)"};
  std::mt19937 random(1);
  int evaluated = 0;
  for (const auto& [name, entry] : all_functions()) {
    for (int round = 0; round < 60; ++round) {
      std::string arguments;
      const std::size_t count = parameter_patterns(entry.overloads[random() % entry.overloads.size()].signature).size();
      for (std::size_t i = 0; i < count; ++i) arguments += (i > 0 ? "," : "") + samples[random() % samples.size()];
      evaluated += outcome_of(std::string(name) + "(" + arguments + ")") == "refused" ? 0 : 1;
    }
  }
  CHECK(evaluated > 1000);
}

TEST_CASE("LIKE agrees with a regular expression") {
  std::mt19937 random(2);
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    std::string pattern;
    std::string regex;
    for (auto n = random() % 7; n > 0; --n) text += "ab"[random() % 2];
    for (auto n = random() % 6; n > 0; --n) pattern += "ab%_"[random() % 4];
    for (const char c : pattern) regex += c == '%' ? ".*" : std::string(1, c == '_' ? '.' : c);
    check_outcomes(
        {{"'" + text + "' LIKE '" + pattern + "'", Regex::compile(regex)->matches(text).value() ? "true" : "false"}});
  }
}

AggregatePtr aggregate_for(const char* call) {
  return bind_aggregate(*parse_expression(call).value(), {}).value().function;
}

Value state_over(const Aggregate& function, int begin, int end) {
  Value state = function.initial();
  for (int i = begin; i < end; ++i) (void)function.add(state, std::vector{Value::int32(i)});
  return state;
}

TEST_CASE("merging and undoing agree with adding") {
  for (const char* call : {"SUM(1)", "COUNT(1)", "AVG(1)", "STDDEV_SAMPLE(1)", "MIN(1)", "TOPK(1, 3)",
                           "COLLECT_LIST(1)", "COUNT_DISTINCT(1)", "LATEST_BY_OFFSET(1, 2)", "EARLIEST_BY_OFFSET(1)"}) {
    CAPTURE(std::string(call));
    const AggregatePtr function = aggregate_for(call);
    Value state = state_over(*function, 0, 40);
    CHECK(function->merge(state, state_over(*function, 40, 600)));
    CHECK(function->result(state) == function->result(state_over(*function, 0, 600)));
    if (!function->can_undo()) continue;
    CHECK(function->undo(state, std::vector{Value::int32(0)}));
    CHECK(function->result(state) == function->result(state_over(*function, 1, 600)));
  }
}

TEST_CASE("a row that is retracted from exact sums leaves no trace") {
  for (const std::string name : {"SUM", "AVG", "STDDEV_SAMP", "STDDEV_SAMPLE", "CORRELATION"}) {
    const std::size_t width = name == "CORRELATION" ? 2 : 1;
    const auto row_of = [&](double number) {
      std::vector row{Value::float64(number), Value::float64(number * number)};
      row.resize(width);
      return row;
    };
    BoundAggregate call =
        bind_aggregate(*parse_expression(name + (width == 2 ? "(1e0, 1e0)" : "(1e0)")).value(), {}).value();
    call.retract_exactly(name);
    REQUIRE(call.rounding != nullptr);
    Value state = call.function->initial();
    Value expected = call.rounding->initial();
    const std::vector<double> passing{1e17, -3e60, 1e-30, std::nan(""), HUGE_VAL, -HUGE_VAL};
    for (std::size_t i = 0; i < passing.size(); ++i) {
      REQUIRE(call.function->add(state, row_of(passing[i])));
      REQUIRE(call.function->add(state, row_of(0.1 * static_cast<double>(i))));
      REQUIRE(call.rounding->add(expected, row_of(0.1 * static_cast<double>(i))));
    }
    CHECK(std::isnan(call.function->result(state).as_double()));
    for (const double number : passing) REQUIRE(call.function->undo(state, row_of(number)));
    CHECK_MESSAGE(call.function->result(state).as_double() ==
                      doctest::Approx(call.rounding->result(expected).as_double()).epsilon(1e-14),
                  name);
  }
}

TEST_CASE("without exact sums, only a count can remove NaN or an infinity") {
  for (const std::string text :
       {"COUNT(0e0 / 0)", "SUM(0e0 / 0)", "SUM(1e0 / 0)", "AVG(-1e0 / 0)", "STDDEV_SAMPLE(1e0 / 0)",
        "CORRELATION(1e0, 0e0 / 0)", "SUM_LIST(ARRAY[1e0, 1e0 / 0])"}) {
    const BoundAggregate call = bind_aggregate(*parse_expression(text).value(), {}).value();
    std::vector<Value> row;
    for (const BoundExpr& argument : call.arguments) row.push_back(*argument.constant());
    Value state = call.function->initial();
    CHECK(call.function->add(state, row));
    CHECK_MESSAGE(call.function->undo(state, row).has_value() == text.starts_with("COUNT"), text);
  }
}

std::string random_condition(std::mt19937& random, int depth) {
  constexpr std::array leaves{"a < b",     "6 / a = 3",   "a % 2 <> 0",        "flag",
                              "a IS NULL", "b IN (0, 2)", "a BETWEEN b AND 2", "CAST(NULL AS BOOLEAN)"};
  if (depth == 0 || random() % 4 == 0) return leaves.at(random() % leaves.size());
  const std::string left = "(" + random_condition(random, depth - 1) + ")";
  const auto kind = random() % 3;
  return kind == 0 ? "NOT " + left
                   : left + (kind == 1 ? " AND (" : " OR (") + random_condition(random, depth - 1) + ")";
}

TEST_CASE("a condition gives a batch the results of its single rows, and leaves out each row with an error") {
  const Scope scope{.find = [](const Expr& expr) -> std::optional<Slot> {
    if (expr.kind != ExprKind::column) return std::nullopt;
    return expr.text == "FLAG" ? Slot{2, TypeKind::boolean} : Slot{expr.text == "A" ? 0U : 1U, TypeKind::integer};
  }};
  const auto number = [](std::size_t n) { return n == 3 ? Value() : Value::int32(static_cast<std::int32_t>(n)); };
  std::vector<std::vector<Value>> rows;
  rows.reserve(64);
  for (std::size_t i = 0; i < 64; ++i)
    rows.push_back({number(i % 4), number(i / 4 % 4), i / 16 == 2 ? Value() : Value::boolean(i / 16 % 2 == 1)});
  const std::vector<std::span<const Value>> batch(rows.begin(), rows.end());
  std::mt19937 random(1);
  int decided = 0;
  for (int round = 0; round < 500; ++round) {
    const std::string text = random_condition(random, 3);
    const BoundExpr condition = bind_predicate(*parse_expression(text).value(), scope, "WHERE").value();
    const RowSet wanted = ~(RowSet{1} << random() % 64);
    const Truths truths = condition.test_rows(batch, wanted);
    Truths alone;
    for (std::size_t i = 0; i < rows.size(); ++i) {
      std::string error;
      const Value value = condition.evaluate(rows[i], error);
      if (error.empty() && !value.is_null()) (value.as_bool() ? alone.is_true : alone.is_false) |= RowSet{1} << i;
    }
    CHECK_MESSAGE((truths.is_true & ~(alone.is_true & wanted)) == 0, text);
    CHECK_MESSAGE((truths.is_false & ~(alone.is_false & wanted)) == 0, text);
    decided += std::popcount(truths.is_true | truths.is_false);
  }
  CHECK(decided > 500 * 32);
}

TEST_CASE("COUNT_DISTINCT is exact for few values and close for many") {
  const AggregatePtr function = aggregate_for("COUNT_DISTINCT(1)");
  CHECK(function->result(state_over(*function, 0, 511)).as_int() == 511);
  for (const int count : {512, 9000, 100'000})
    CHECK(std::abs(function->result(state_over(*function, 0, count)).as_int() - count) < count / 20);
}

TEST_CASE("under the standard rules, integers fail instead of wrapping around") {
  for (const char* text : {"2147483647 + 1", "-(-2147483647 - 1)", "9223372036854775807 * 2", "CAST(3E9 AS INT)",
                           "(-9223372036854775807 - 1) / -1"}) {
    std::string error;
    const ExprPtr expr = parse_expression(text).value();
    CHECK_FALSE(bind_expression(*expr, {}).value().evaluate({}, error).is_null());
    CHECK(bind_expression(*expr, {.rules = ExpressionRules().standard()}).value().evaluate({}, error).is_null());
    CHECK_MESSAGE(!error.empty(), text);
  }
}

TEST_CASE("under the standard rules, a comparison with NULL is NULL") {
  const Scope scope{
      .find = [](const Expr& it) { return it.text == "X" ? std::optional(Slot{0, TypeKind::integer}) : std::nullopt; },
      .rules = ExpressionRules().standard()};
  const auto result = [&](const char* text) {
    std::string error;
    const Value value =
        bind_expression(*parse_expression(text).value(), scope).value().evaluate(std::vector<Value>(1), error);
    CHECK(error == "");
    return value;
  };
  for (const char* text : {"NOT x = 1", "x <> 1", "x NOT IN (1, 2)", "1 NOT IN (2, x)", "1 NOT IN (2, NULL)",
                           "x NOT BETWEEN 1 AND 2", "NOT (x > 1 OR false)", "x::TEXT || 'a'"})
    CHECK_MESSAGE(result(text).is_null(), text);
  for (const char* text :
       {"1 IN (x, 1)", "1 NOT BETWEEN 2 AND x", "x > 1 OR true", "CONCAT(x::TEXT, 'a') = 'a'",
        "CASE x WHEN 1 THEN false ELSE true END", "FILTER(ARRAY[x, 2], e => e > 1 AND NOT e > 2) = ARRAY[2]"})
    CHECK_MESSAGE(result(text).as_bool(), text);
}

TEST_CASE("under the standard rules, a sum is wider than its terms, and NULL without any") {
  const auto sum_of = [](const Type& type) {
    const Scope scope{.find = [&](const Expr&) { return Slot{0, type}; }, .rules = ExpressionRules().standard()};
    return bind_aggregate(*parse_expression("SUM(x)").value(), scope).value().function;
  };
  CHECK(sum_of(Type::decimal(4, 2))->type() == Type::decimal(38, 2));
  const AggregatePtr sum = sum_of(TypeKind::integer);
  const std::vector<Value> large{Value::int32(INT32_MAX)};
  Value state = sum->initial();
  REQUIRE(sum->add(state, std::vector<Value>(1)));
  CHECK(sum->result(state).is_null());
  for (int i = 0; i < 2; ++i) REQUIRE(sum->add(state, large));
  CHECK(sum->result(state) == Value::int64(std::int64_t{2} * INT32_MAX));
  CHECK_FALSE(sum->add(state, std::vector{Value::int64(INT64_MAX)}));
  for (int i = 0; i < 2; ++i) REQUIRE(sum->undo(state, large));
  CHECK(sum->result(state).is_null());
}

}  // namespace
}  // namespace highwater::sql
