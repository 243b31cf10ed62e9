// The number of rows in LIMIT and OFFSET. The tree holds a number, so the parser computes it.
#include <algorithm>
#include <functional>
#include <utility>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "sql/syntax/grammar.h"

namespace highwater::sql {
namespace {

using Count = std::optional<std::int64_t>;  // nothing is NULL

std::unexpected<Error> not_constant(const Expr& expr) {
  return unsupported(
      "LIMIT and OFFSET support only whole numbers, with casts, + - * /, CASE, COALESCE, NULLIF, GREATEST and LEAST.",
      expr.position);
}

bool is_number_type(const TypeName& type) {
  constexpr std::string_view names[] = {"INT", "INTEGER", "BIGINT", "SMALLINT", "INT2", "INT4", "INT8", "NUMERIC"};
  return std::ranges::count(names, type.name) > 0;
}

bool has_inexact_part(const Expr& expr) {
  return expr.kind == ExprKind::decimal_literal || (expr.kind == ExprKind::cast && expr.type->name == "NUMERIC") ||
         std::ranges::any_of(expr.args, [](const ExprPtr& arg) { return has_inexact_part(*arg); });
}

SqlResult<Count> computed(const Expr& expr, std::int64_t left, std::int64_t right) {
  std::int64_t result = 0;
  bool fails = true;
  if (expr.text == "+") fails = __builtin_add_overflow(left, right, &result);
  if (expr.text == "-") fails = __builtin_sub_overflow(left, right, &result);
  if (expr.text == "*") fails = __builtin_mul_overflow(left, right, &result);
  if (expr.text == "/" && right > 0 && (left % right == 0 || !has_inexact_part(expr))) return left / right;
  if (fails) return not_constant(expr);
  return result;
}

SqlResult<Count> chosen(const Expr& call, std::vector<Count> values) {
  if (call.text == "NULLIF" && values.size() == 2) return values[0] == values[1] ? Count() : values[0];
  if (call.text != "COALESCE" && call.text != "GREATEST" && call.text != "LEAST") return not_constant(call);
  std::erase(values, std::nullopt);
  if (values.empty()) return Count();
  if (call.text == "COALESCE") return values[0];
  return call.text == "LEAST" ? std::ranges::min(values) : std::ranges::max(values);
}

SqlResult<Count> count_of(const Expr& expr);

SqlResult<std::optional<bool>> truth_of(const Expr& expr) {
  using enum ExprKind;
  if (expr.kind == null_literal) return std::nullopt;
  if (expr.kind == boolean_literal) return expr.text == "true";
  if (expr.kind == logical_not || expr.kind == logical_and || expr.kind == logical_or) {
    HW_ASSIGN(const std::optional<bool> left, truth_of(*expr.args[0]));
    if (expr.kind == logical_not) return left.transform(std::logical_not());
    HW_ASSIGN(const std::optional<bool> right, truth_of(*expr.args[1]));
    const bool deciding = expr.kind == logical_or;
    if (left == deciding || right == deciding) return deciding;
    return left ? right : left;
  }
  if (expr.kind != is_null && expr.kind != comparison) return not_constant(expr);
  HW_ASSIGN(const Count left, count_of(*expr.args[0]));
  if (expr.kind == is_null) return !left;
  HW_ASSIGN(const Count right, count_of(*expr.args[1]));
  if (!left || !right) return std::nullopt;
  return expr.text.contains(left < right ? '<' : left > right ? '>' : '=');
}

SqlResult<Count> count_of_case(const Expr& expr) {
  for (std::size_t i = 0; i + 1 < expr.args.size(); i += 2) {
    HW_ASSIGN(const std::optional<bool> truth, truth_of(*expr.args[i]));
    if (truth.value_or(false)) return count_of(*expr.args[i + 1]);
  }
  return expr.args.size() % 2 == 1 ? count_of(*expr.args.back()) : Count();
}

SqlResult<Count> count_of(const Expr& expr) {
  if (expr.kind == ExprKind::searched_case) return count_of_case(expr);
  if (expr.kind == ExprKind::null_literal) return Count();
  if (is_literal(expr)) {
    std::string_view digits = trimmed(expr.text);
    if (expr.kind == ExprKind::decimal_literal && digits[digits.find_last_not_of('0')] == '.')
      digits = digits.substr(0, digits.find('.'));
    if (const Count number = whole_number<std::int64_t>(digits)) return number;
    return not_constant(expr);
  }
  std::vector<Count> values;
  for (const ExprPtr& arg : expr.args) {
    HW_ASSIGN(values.emplace_back(), count_of(*arg));
  }
  if (expr.kind == ExprKind::call) return chosen(expr, std::move(values));
  if (expr.kind == ExprKind::cast && is_number_type(*expr.type)) return values[0];
  if (expr.kind != ExprKind::arithmetic && expr.kind != ExprKind::sign) return not_constant(expr);
  const Count left = expr.kind == ExprKind::sign ? 0 : values.front();
  const Count right = values.back();
  return left && right ? computed(expr, *left, *right) : Count();
}

}  // namespace

std::optional<std::int64_t> read_row_count(TokenCursor& in, EnclosingQuery& query) {
  const Position at = in.position();
  const Clause outer = std::exchange(query.clause, Clause::row_count);
  const SqlResult<Count> count = count_of(*read_expression(in, &query));
  query.clause = outer;
  if (!count) in.unsupported(count.error().text, count.error().position);
  const Count value = count.value_or(Count());
  if (value.value_or(0) < 0) in.fail("A number of rows cannot be negative.", at);
  return value;
}

}  // namespace highwater::sql
