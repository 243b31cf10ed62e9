// Finds the terms of a filter that compare the current time with a value of the row.
#include <algorithm>

#include "sql/plan/standard_relations.h"
#include "sql/syntax/interval_text.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t day_ms = 86'400'000;

std::string_view mirrored(std::string_view op) {
  if (op == "=") return op;
  if (op.size() == 1) return op == "<" ? ">" : "<";
  return op == "<=" ? ">=" : "<=";
}

bool is_date_cast(const Expr& expr) { return expr.kind == ExprKind::cast && expr.type->name == "DATE"; }

// From a comparison of the date of a time to one of that time, with a midnight. Not for `=`.
Comparison compare_with_midnight(const Comparison& it) {
  ExprPtr time = cast_to(it.right, TypeKind::timestamp).value_or(it.right);
  if (it.op == ">=" || it.op == "<") time = make_operator(ExprKind::arithmetic, {time, make_interval(1)}, "-");
  const ExprPtr date = cast_to(time, TypeKind::date).value_or(time);
  return {it.op.contains('<') ? "<" : ">=", it.left->args[0],
          make_operator(ExprKind::arithmetic, {date, make_interval(day_ms)}, "+")};
}

// An equality with the current date holds for a range of times.
std::vector<Comparison> clock_comparisons(const ExprPtr& term, const Catalog& catalog) {
  std::vector<Comparison> all = comparisons_in({term});
  const auto is_today = [&](const Expr& it) { return is_date_cast(it) && reads_clock(it.args[0], catalog); };
  if (all[0].op != "=" || find_all({term}, is_today).empty()) return all;
  return {{">=", all[0].left, all[0].right}, {"<=", all[0].left, all[0].right}};
}

// The same comparison with only the clock on the left, if that is possible.
std::optional<Comparison> isolate_clock(Comparison it, bool takes_dates, const Catalog& catalog) {
  if (it.op.empty() || reads_clock(it.left, catalog) == reads_clock(it.right, catalog)) return std::nullopt;
  if (reads_clock(it.right, catalog)) it = {mirrored(it.op), it.right, it.left};
  while (!is_clock(*it.left, catalog)) {
    const ExprPtr side = it.left;
    if (side->kind == ExprKind::cast && side->type->name.starts_with("TIMESTAMP")) {
      it.left = side->args[0];
      continue;
    }
    if (takes_dates && is_date_cast(*side) && it.op != "=") {
      it = compare_with_midnight(it);
      continue;
    }
    if (side->kind != ExprKind::arithmetic || (side->text != "+" && side->text != "-")) return std::nullopt;
    const std::size_t other = reads_clock(side->args[0], catalog) ? 1 : 0;
    if (reads_clock(side->args[other], catalog)) return std::nullopt;
    const auto combine = [&](const char* op, const ExprPtr& first, const ExprPtr& second) {
      return make_expr({.kind = ExprKind::arithmetic, .text = op, .args = {first, second}, .position = side->position});
    };
    it.left = side->args[1 - other];
    ExprPtr moved = side->args[other];
    // Days can be added only to a date, which the other side need not be.
    if (is_date_cast(*it.left) && moved->kind == ExprKind::integer_literal)
      moved = combine("*", moved, make_interval(day_ms));
    // Adding months cannot be reversed, and the error would last for whole days.
    if (is_date_cast(*it.left) && is_interval_of_months(*moved)) return std::nullopt;
    if (side->text == "+") {
      it.right = combine("-", it.right, moved);
    } else if (other == 1) {
      it.right = combine("+", moved, it.right);
    } else {
      it = {mirrored(it.op), it.left, combine("-", side->args[0], it.right)};
    }
  }
  return it;
}

SqlResult<ExprPtr> in_milliseconds(const ExprPtr& time, const RelationNode& input, const RelationContext& context) {
  HW_ASSIGN(const BoundExpr bound, context.bind(time, input));
  if (const Expr* call = varying_call(*time, input, context.catalog))
    return invalid(
        "The current time cannot be compared with a value that varies between evaluations, here the result of " +
            call->text + ".",
        call->position);
  if (bound.type().is_numeric()) return time;
  HW_ASSIGN(const ExprPtr timestamp,
            context.rules.expressions.is_postgres&& context.rules.expressions.zone.id() != "UTC"
                ? cast_by_name(time, "TIMESTAMPTZ")
                : cast_to(time, TypeKind::timestamp));
  HW_TRY(context.bind(timestamp, input));
  return make_call("UNIX_TIMESTAMP", {timestamp}, time->position);
}

// Moving an operand to the other side would lose the ends of months, and the changes of a zone's clocks.
bool needs_calendar(const ExprPtr& term, const RelationNode& input, const RelationContext& context) {
  const Scope scope = context.scope(input.row);
  if (context.rules.layout.lacks_clock_steps || !bind_expression(*term, scope)) return false;
  const Exprs operands = find_all({term}, [&](const Expr& it) { return !reads_clock(make_expr(it), context.catalog); });
  return context.rules.expressions.zone.id() != "UTC" ||
         std::ranges::any_of(operands, [&](const ExprPtr& it) { return may_have_months(*it, scope); });
}

}  // namespace

SqlResult<RelationPtr> time_filter_relation(const RelationPtr& input, Exprs& terms, const RelationContext& context) {
  const bool compares_once = context.use == QueryUse::pull || (context.needs_stream && !input->changes);
  RelationNode::TimeFilter filter;
  Exprs rest, taken;
  for (const ExprPtr& term : terms) {
    if (!reads_clock(term, context.catalog) ||
        (compares_once ? context.rules.expressions.is_postgres && context.bind(term, *input)
                       : needs_calendar(term, *input, context))) {
      rest.push_back(term);
      continue;
    }
    for (const Comparison& written :
         compares_once ? comparisons_in({term}) : clock_comparisons(term, context.catalog)) {
      const auto compare = [&](std::string_view op, const ExprPtr& left, const ExprPtr& right) {
        return make_expr(
            {.kind = ExprKind::comparison, .text = std::string(op), .args = {left, right}, .position = term->position});
      };
      const std::optional<Comparison> isolated = isolate_clock(written, !compares_once, context.catalog);
      const SqlResult<ExprPtr> solved = isolated ? in_milliseconds(isolated->right, *input, context) : ExprPtr();
      if (!solved && !conditions_follow_clock(*input, context)) return std::unexpected(solved.error());
      if (!isolated || !solved) {
        rest.push_back(written.op.empty() ? term : compare(written.op, written.left, written.right));
        continue;
      }
      const std::string_view op = isolated->op;
      const ExprPtr& time = *solved;
      (compares_once ? rest : taken).push_back(compare(op, make_call("UNIX_TIMESTAMP", {}, term->position), time));
      if (!op.contains('<')) filter.bounds.push_back({.is_end = false, .is_after = op == ">"});
      if (!op.contains('>')) filter.bounds.push_back({.is_end = true, .is_after = op != "<"});
      filter.times.resize(filter.bounds.size(), time);
    }
  }
  terms = std::move(rest);
  if (taken.empty()) return input;
  // The other terms come first, so that fewer rows are stored.
  HW_ASSIGN(const RelationPtr filtered, filter_relation(input, std::exchange(terms, {}), "WHERE", context));
  filter.condition = conjunction(taken);
  RelationNode node = above(filtered, std::move(filter));
  node.changes = true;
  if (node.window) node.window->lifetime.reset();
  return share(std::move(node));
}

SqlResult<void> check_clock_terms(const RelationNode& node, const Catalog& catalog) {
  ExprPtr condition;
  if (const auto* filter = std::get_if<RelationNode::Filter>(&node.operation)) condition = filter->condition;
  if (const auto* join = std::get_if<RelationNode::Join>(&node.operation)) condition = join->condition;
  if (reads_clock(condition, catalog)) {
    return invalid(
        "These rows are read as a stream, so a condition on the current time cannot expire rows from the table. Test "
        "the result instead. To test each row only once, when it arrives, use UNIX_TIMESTAMP() instead of NOW().",
        condition->position);
  }
  for (const RelationPtr& input : node.inputs) HW_TRY(check_clock_terms(*input, catalog));
  return {};
}

}  // namespace highwater::sql
