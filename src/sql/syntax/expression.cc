#include "sql/syntax/expression.h"

#include <algorithm>
#include <array>

#include "common/foundation/base/whole_number.h"
#include "sql/syntax/statement.h"

namespace highwater::sql {

ExprPtr make_expr(Expr node) {
  node.depth = 1;
  for (const ExprPtr& arg : node.args) node.depth = std::max(node.depth, arg->depth + 1);
  return std::make_shared<Expr>(std::move(node));
}

ExprPtr make_column(std::string qualifier, std::string name, Position position) {
  return make_expr(
      {.kind = ExprKind::column, .text = std::move(name), .qualifier = std::move(qualifier), .position = position});
}

ExprPtr make_call(std::string function, std::vector<ExprPtr> args, Position position) {
  return make_expr(
      {.kind = ExprKind::call, .text = std::move(function), .args = std::move(args), .position = position});
}

ExprPtr make_operator(ExprKind kind, std::vector<ExprPtr> args, std::string text) {
  const Position at = args[0]->position;
  return make_expr({.kind = kind, .text = std::move(text), .args = std::move(args), .position = at});
}

ExprPtr make_literal(ExprKind kind, std::string text) { return make_expr({.kind = kind, .text = std::move(text)}); }

ExprPtr make_interval(std::int64_t milliseconds, Position position) {
  return make_expr({.kind = ExprKind::interval_literal, .text = std::to_string(milliseconds), .position = position});
}

ExprPtr make_any(const std::string& op, const ExprPtr& value, const ExprPtr& array) {
  return make_call(op + " ANY", {value, array}, value->position);
}

std::string_view any_operator(const Expr& call) {
  const std::string_view name = call.text;
  return name.ends_with(" ANY") && call.args.size() == 2 ? name.substr(0, name.find(' ')) : "";
}

std::string_view opposite_comparison(std::string_view op) {
  constexpr std::array<std::string_view, 6> pairs{"=", "<>", "<", ">=", ">", "<="};
  return pairs.at(static_cast<std::size_t>(std::ranges::find(pairs, op) - pairs.begin()) ^ 1U);
}

std::optional<std::int64_t> fixed_interval(const Expr& expr) {
  if (expr.kind != ExprKind::interval_literal || !expr.names.empty()) return std::nullopt;
  return whole_number<std::int64_t>(expr.text);
}

ExprPtr without_time_unit(const Expr& call) {
  Expr copy = call;
  for (ExprPtr& arg : copy.args)
    if (arg->kind == ExprKind::interval_unit && !arg->names.empty())
      arg = make_column("", arg->names[0], arg->position);
  return make_expr(std::move(copy));
}

ExprPtr rewrite(const ExprPtr& expr, const std::function<ExprPtr(const ExprPtr&)>& replace) {
  if (!expr) return nullptr;
  if (ExprPtr replaced = replace(expr)) return replaced;
  std::vector<ExprPtr> args = expr->args;
  for (ExprPtr& arg : args) arg = rewrite(arg, replace);
  if (args == expr->args) return expr;
  Expr copy = *expr;
  copy.args = std::move(args);
  return make_expr(std::move(copy));
}

std::vector<ExprPtr> find_all(const std::vector<ExprPtr>& expressions,
                              const std::function<bool(const Expr&)>& matches) {
  std::vector<ExprPtr> found;
  for (const ExprPtr& expr : expressions)
    rewrite(expr, [&](const ExprPtr& node) { return matches(*node) ? found.emplace_back(node) : nullptr; });
  return found;
}

ExprPtr make_aggregate(const AggregateCall& parts) {
  if (!parts.is_distinct && !parts.filter) return parts.call;
  Expr expr = *parts.call;
  expr.kind = ExprKind::aggregate_call;
  if (parts.is_distinct) expr.names.emplace_back("DISTINCT");
  if (parts.filter) {
    expr.names.emplace_back("FILTER");
    expr.args.push_back(parts.filter);
  }
  return make_expr(std::move(expr));
}

AggregateCall split_aggregate(const ExprPtr& expr) {
  if (expr->kind != ExprKind::aggregate_call) return {expr};
  Expr call{.kind = ExprKind::call, .text = expr->text, .args = expr->args, .position = expr->position};
  AggregateCall parts{.is_distinct = expr->names.front() == "DISTINCT"};
  if (expr->names.back() == "FILTER") {
    parts.filter = call.args.back();
    call.args.pop_back();
  }
  parts.call = make_expr(std::move(call));
  return parts;
}

bool same_expr(const Expr& left, const Expr& right) {
  if (left.kind != right.kind || left.depth != right.depth || left.text != right.text) return false;
  if (left.qualifier != right.qualifier || (left.names != right.names && left.kind != ExprKind::call)) return false;
  if (left.kind == ExprKind::cast && to_sql(*left.type) != to_sql(*right.type)) return false;
  if (left.query != right.query && to_sql(*left.query) != to_sql(*right.query)) return false;
  return std::ranges::equal(left.args, right.args,
                            [](const ExprPtr& a, const ExprPtr& b) { return same_expr(*a, *b); });
}

}  // namespace highwater::sql
