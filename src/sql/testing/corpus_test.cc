// Runs the corpus in tests/fixtures/sql/corpus, whose README describes the files, and checks that it covers the
// language.
#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <set>
#include <utility>

#include "sql/catalog/source.h"
#include "sql/expression/binder.h"
#include "sql/functions/registry.h"
#include "sql/syntax/parser.h"
#include "sql/testing/case_runner.h"
#include "sql/types/json_value.h"

namespace highwater::sql {
namespace {

constexpr std::string_view corpus_folder = HIGHWATER_FIXTURES "/sql/corpus/";

struct Line {
  std::string place;  // FILE:NUMBER
  std::string text;
};

// Of a file, or of all files in a folder.
std::vector<Line> read_lines(const std::string& name) {
  const std::filesystem::path root = std::string(corpus_folder) + name;
  std::set<std::filesystem::path> paths{root};
  if (std::filesystem::is_directory(root))
    paths = {std::filesystem::directory_iterator(root), std::filesystem::directory_iterator()};
  std::vector<Line> lines;
  for (const std::filesystem::path& path : paths) {
    std::ifstream file(path);
    int number = 0;
    for (std::string text; std::getline(file, text);)
      lines.push_back({fmt::format("{}:{}", path.filename().string(), ++number), text});
  }
  REQUIRE(!lines.empty());
  return lines;
}

// The second part is empty without the separator.
std::pair<std::string, std::string> cut(const std::string& text, std::string_view separator) {
  const std::size_t at = text.find(separator);
  return {text.substr(0, at), at == std::string::npos ? "" : text.substr(at + separator.size())};
}

// -- Expressions --

struct Outcome {
  std::string error;  // "refused: …" or "fails: …"
  Type type;
  Value value;
};

Outcome refused(const Error& error) { return {.error = "refused: " + error.text}; }

Outcome evaluate(const SqlResult<BoundExpr>& bound, std::span<const Value> row = {}) {
  if (!bound) return refused(bound.error());
  std::string error;
  const Value value = bound->evaluate(row, error);
  return {error.empty() ? "" : "fails: " + error, bound->type(), value};
}

Outcome evaluate_call(const Expr& expr, const Scope& scope, std::span<const Value> row) {
  const bool gives_rows = expr.kind == ExprKind::call && function_kind(expr.text) == FunctionKind::table;
  return evaluate(gives_rows ? bind_table_function(expr, scope) : bind_expression(expr, scope), row);
}

ExprPtr move_strings_to_columns(Expr expr, std::vector<Value>& row) {
  for (ExprPtr& argument : expr.args) {
    if (expr.kind == ExprKind::call && argument->kind == ExprKind::string_literal) {
      row.push_back(Value::string(argument->text));
      argument = make_column("MOVED", std::to_string(row.size() - 1));
    } else {
      argument = move_strings_to_columns(*argument, row);
    }
  }
  return make_expr(std::move(expr));
}

// Constants are folded, and their patterns and zones are compiled once. Columns take other paths.
std::vector<Outcome> scalar_outcomes(const Expr& expr) {
  std::vector<Value> row;
  const ExprPtr moved = move_strings_to_columns(expr, row);
  const auto find = [](const Expr& column) -> std::optional<Slot> {
    if (column.qualifier != "MOVED") return std::nullopt;
    return Slot{std::stoul(column.text), TypeKind::string};
  };
  return {evaluate_call(expr, {}, {}), evaluate_call(*moved, {.find = find}, row)};
}

bool is_each(const Expr& expr) { return expr.kind == ExprKind::call && expr.text == "EACH"; }

// Makes each EACH a column, and adds its values to `rows`.
Scope each_scope(std::vector<std::vector<Value>>& rows) {
  return {.find = [&rows](const Expr& expr) -> std::optional<Slot> {
    if (!is_each(expr)) return std::nullopt;
    const Outcome column = evaluate(bind_expression(*make_expr({.kind = ExprKind::make_array, .args = expr.args}), {}));
    REQUIRE(column.error == "");
    rows.resize(column.value.size());
    for (std::size_t i = 0; i < rows.size(); ++i) rows[i].push_back(column.value[i]);
    return Slot{rows[0].size() - 1, column.type.element()};
  }};
}

std::vector<Outcome> aggregate_outcomes(const Expr& call) {
  std::vector<std::vector<Value>> rows;
  const auto bound = bind_aggregate(call, each_scope(rows));
  if (!bound) return {refused(bound.error())};
  for (std::vector<Value>& row : rows) {
    std::vector<Value> arguments;
    for (const BoundExpr& argument : bound->arguments) arguments.push_back(evaluate(argument, row).value);
    row = std::move(arguments);
  }
  const Aggregate& function = *bound->function;
  const auto merged_at = [&](std::size_t split, bool repeats_rows) -> Result<Value> {
    Value first = function.initial();
    Value second = function.initial();
    for (std::size_t i = 0; i < rows.size(); ++i) HW_TRY(function.add(i < split ? first : second, rows[i]));
    if (split < rows.size()) HW_TRY(function.merge(first, second));
    for (std::size_t i = 0; repeats_rows && i < rows.size(); ++i) {
      HW_TRY(function.add(first, rows[i]));
      HW_TRY(function.undo(first, rows[i]));
    }
    return function.result(first);
  };
  std::vector<Outcome> outcomes;
  for (std::size_t split = 0; split <= rows.size() + (function.can_undo() ? 1 : 0); ++split) {
    const Result<Value> value = merged_at(split, split > rows.size());
    outcomes.push_back({value ? "" : "fails: " + value.error().text, function.type(), value.value_or(Value())});
  }
  return outcomes;
}

bool nearly_equal(const Json& expected, const Json& actual) {
  if (expected.is_array() && actual.is_array())
    return std::ranges::equal(expected.items(), actual.items(), nearly_equal);
  const auto wanted = expected.as_double();
  const auto got = actual.as_double();
  return wanted && got ? std::abs(*wanted - *got) <= 1e-12 * std::abs(*wanted) : expected == actual;
}

// Empty if the outcome is the expected one.
std::string difference(const Outcome& outcome, const std::string& expectation) {
  if (!outcome.error.empty()) {
    const auto [kind, words] = cut(expectation, ": ");
    const bool matches = outcome.error.starts_with(kind + ": ") && outcome.error.contains(words) && !words.empty();
    return matches && outcome.value.is_null() ? "" : outcome.error;
  }
  std::string text;
  append_api_json(text, outcome.value, outcome.type);
  const auto [value, type] = cut(expectation, " :: ");
  const Result<Json> expected = Json::parse(value);
  const Json actual = Json::parse(text).value();
  const bool matches =
      expected && (outcome.type.contains(TypeKind::float64) ? nearly_equal(*expected, actual) : *expected == actual);
  return matches && (type.empty() || type == outcome.type.text()) ? "" : text + " :: " + outcome.type.text();
}

struct ExpressionCase {
  Line line;
  ExprPtr expr;
  std::string expectation;
};

std::vector<ExpressionCase> expression_cases() {
  std::vector<ExpressionCase> cases;
  for (const Line& line : read_lines("expressions")) {
    if (line.text.empty() || line.text.starts_with("-- ")) continue;
    const auto [text, expectation] = cut(line.text, " --> ");
    const auto expr = parse_expression(text);
    CHECK_MESSAGE(expr, line.place, ": ", (expr ? "" : expr.error().text));
    if (expr) cases.push_back({line, *expr, expectation});
  }
  return cases;
}

TEST_CASE("the corpus's expressions have their expected results") {
  for (const ExpressionCase& test : expression_cases()) {
    const Expr& expr = *test.expr;
    const bool aggregates = expr.kind == ExprKind::call && function_kind(expr.text) == FunctionKind::aggregate;
    std::set<std::string> differences;
    for (const Outcome& outcome : aggregates ? aggregate_outcomes(expr) : scalar_outcomes(expr))
      differences.insert(difference(outcome, test.expectation));
    differences.erase("");
    for (const std::string& got : differences) FAIL_CHECK(test.line.place, ": ", test.line.text, ", but got ", got);
  }
}

// -- Scripts --

struct Script {
  std::string place;
  Json test;  // in the format of `highwater sql test`
  std::string statements;
  std::string refusal;
};

// TOPIC KEY, VALUE[, MEMBERS]
Json record_of(const Line& line) {
  const auto [topic, rest] = cut(line.text.substr(4), " ");
  const Result<Json> parts = Json::parse("[" + rest + "]");
  REQUIRE_MESSAGE((parts && parts->size() >= 2), line.place, ": expected a key and a value in JSON");
  Json record = parts->at(2);
  record.set("topic", topic);
  record.set("key", parts->at(0));
  record.set("value", parts->at(1));
  return record;
}

Json& member(Json& object, std::string_view name) {
  return object.contains(name) ? *object.find(name) : object.set(name, {});
}

void add_line(Script& script, const Line& line) {
  const std::string after_colon = cut(line.text, ": ").second;
  if (line.text.starts_with("-- formats: ")) {
    for (auto rest = cut(after_colon, " "); !rest.first.empty(); rest = cut(rest.second, " "))
      member(script.test, "format").push(rest.first);
  } else if (line.text.starts_with("-- clock: ")) {
    member(script.test, "inputs").push(Json::object({{"clock", after_colon}}));
  } else if (line.text.starts_with("--> refused: ")) {
    script.test.set("expectedException", Json::object());
    script.refusal = after_colon;
  } else if (line.text.starts_with("--> source ")) {
    const auto [name, kind] = cut(cut(cut(line.text, "source ").second, ": ").first, " ");
    member(member(script.test, "post"), "sources")
        .push(Json::object({{"name", name}, {"type", kind}, {"schema", after_colon}}));
  } else if (line.text.starts_with("--> ") || line.text.starts_with("--< ")) {
    member(script.test, line.text[2] == '>' ? "outputs" : "inputs").push(record_of(line));
  } else {
    script.statements += line.text + "\n";
  }
}

// One for each format of each case.
std::vector<Script> scripts() {
  std::vector<Script> written;
  for (const Line& line : read_lines("scripts")) {
    if (line.text.starts_with("-- case: ")) {
      written.push_back({line.place, Json::object({{"name", cut(line.text, ": ").second}})});
    } else {
      REQUIRE(!written.empty());
      add_line(written.back(), line);
    }
  }
  std::vector<Script> expanded;
  for (Script& script : written) {
    script.test.set("statements", Json::array({script.statements}));
    for (const Json& test : expand_case(script.test))
      expanded.push_back({script.place, test, test["statements"].at(0).text(), script.refusal});
  }
  return expanded;
}

TEST_CASE("the corpus's scripts have their expected results") {
  for (const Script& script : scripts()) {
    INFO(script.place, ": ", script.test["name"].text());
    CHECK((script.test.contains("outputs") || script.test.contains("post") || !script.refusal.empty()));
    const Result<std::string> outcome = run_case(script.test);
    const std::string& text = outcome ? *outcome : outcome.error().text;
    CHECK_MESSAGE((outcome && text.contains(script.refusal)), text);
  }
}

// -- Coverage --

// Empty for a number that is no enumerator. This lets a new enumerator fail the test without a list to maintain.
template <auto value>
std::string enumerator_name() {
  const std::string name = cut(cut(__PRETTY_FUNCTION__, "value = ").second, "]").first;
  return name.starts_with('(') ? "" : name;
}

template <class Enum>
void check_covers(const std::set<Enum>& covered, std::string_view where) {
  const auto names = []<std::size_t... number>(std::index_sequence<number...>) {
    return std::vector{enumerator_name<static_cast<Enum>(number)>()...};
  }(std::make_index_sequence<80>());
  REQUIRE((!names.front().empty() && names.back().empty()));
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (!names[i].empty() && !covered.contains(static_cast<Enum>(i))) FAIL_CHECK(names[i], " has no case in ", where);
  }
}

bool is_null_argument(const ExprPtr& expr) {
  if (expr->kind == ExprKind::cast || is_each(*expr)) return std::ranges::any_of(expr->args, is_null_argument);
  return expr->kind == ExprKind::null_literal;
}

std::string_view signature_of(const Expr& call) {
  std::vector<std::vector<Value>> rows;
  std::vector<Argument> arguments;
  for (const ExprPtr& argument : call.args) {
    if (argument->kind == ExprKind::lambda) {
      const std::string start = fmt::format("{}({}<", call.text, kind_name(arguments[0].type.kind()));
      for (const Overload& overload : all_functions().at(call.text).overloads) {
        if (overload.signature.starts_with(start)) return overload.signature;
      }
    }
    const Type type = bind_expression(*argument, each_scope(rows)).value().type();
    arguments.push_back({type, nullptr, argument->kind == ExprKind::interval_unit});
  }
  const auto resolved = resolve_function(call, arguments);
  return resolved ? resolved->overload.signature : "";
}

struct ExpressionCoverage {
  std::set<ExprKind> kinds{
      ExprKind::column,       ExprKind::aggregate_call, ExprKind::row_number,
      ExprKind::over_call,    ExprKind::in_query,       ExprKind::exists_query,
      ExprKind::scalar_query, ExprKind::outer_value,    ExprKind::single_value};  // only in scripts
  std::set<std::string_view> signatures;
  std::set<std::string> with_null;

  // A call that is only the argument of another one does not count for its function.
  void add(const Expr& expr, bool is_argument) {
    kinds.insert(expr.kind);
    const bool is_call = expr.kind == ExprKind::call;
    if (is_call && !is_argument) {
      signatures.insert(signature_of(expr));
      if (std::ranges::any_of(expr.args, is_null_argument)) with_null.insert(expr.text);
    }
    for (const ExprPtr& argument : expr.args) add(*argument, is_argument || is_call);
  }
};

TEST_CASE("every signature, kind of expression and type has a case, and every function one with NULL") {
  ExpressionCoverage covered;
  std::set<TypeKind> types{TypeKind::null};
  for (const ExpressionCase& test : expression_cases()) {
    if (!test.expectation.starts_with("refused: ")) covered.add(*test.expr, false);
    const auto type = parse_type(cut(test.expectation, " :: ").second);
    if (type) types.insert(resolve_type(*type).value().kind());
  }
  check_covers(covered.kinds, "expressions");
  check_covers(types, "expressions");
  for (const auto& [name, entry] : all_functions()) {
    for (const Overload& overload : entry.overloads) {
      if (!covered.signatures.contains(overload.signature)) FAIL_CHECK(overload.signature, " has no case");
      if (!parameter_patterns(overload.signature).empty() && !covered.with_null.contains(std::string(name)))
        FAIL_CHECK(name, " has no case with a NULL argument");
    }
  }
}

struct StatementCoverage {
  std::set<StatementKind> kinds;
  std::set<TypeKind> types{TypeKind::null};
  std::set<FormatKind> formats;
  std::set<WindowKind> windows;
  std::set<JoinKind> joins;

  void add(const Statement& statement) {
    kinds.insert(statement.kind);
    for (const ColumnDefinition& column : statement.columns)
      types.insert(resolve_type(column.type).value_or(Type()).kind());
    for (const WithProperty& property : statement.properties) {
      if (const auto format = parse_format(property.value->text)) formats.insert(*format);
    }
    if (!statement.query) return;
    if (statement.query->window) windows.insert(statement.query->window->kind);
    for (const Join& join : statement.query->joins) joins.insert(join.kind);
  }
};

TEST_CASE("every kind of statement, column type, format, window and join has a case") {
  std::string text;
  for (const Line& line : read_lines("server.sql")) text += line.text + "\n";
  for (const Script& script : scripts()) text += script.refusal.empty() ? script.statements : "";
  StatementCoverage covered;
  for (const StatementText& source : split_statements(text)) {
    if (const auto statement = parse_statement(source)) covered.add(*statement);
  }
  check_covers(covered.kinds, "scripts or server.sql");
  check_covers(covered.types, "scripts");
  check_covers(covered.formats, "scripts");
  check_covers(covered.windows, "scripts");
  check_covers(covered.joins, "scripts");
}

}  // namespace
}  // namespace highwater::sql
