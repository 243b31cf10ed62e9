// Gives rows the current time as a column, so that later operators compute and retract them like any others.
#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/standard_relations.h"

namespace highwater::sql {
namespace {

// It differs from those of earlier steps and of the other side of a join, and is the same for each use of a query.
ExprPtr next_clock_column(const Layout& row) {
  constexpr const char* qualifier = "$CLOCK";
  const Exprs entries = row.expressions();
  const auto earlier = std::ranges::count_if(entries, [](const ExprPtr& it) { return it->qualifier == qualifier; });
  return make_column(qualifier, fmt::format("{}_{}", entries.empty() ? "" : entries[0]->qualifier, earlier + 1));
}

bool has_columns_of(const ExprPtr& expr, const RelationPtr& side) { return side->row.missing_column(*expr) == nullptr; }

}  // namespace

bool conditions_follow_clock(const RelationNode& input, const RelationContext& context) {
  if (context.use == QueryUse::pull || context.rules.keeps_record_keys) return false;
  return input.changes || (!context.needs_stream && !context.rules.layout.lacks_clock_steps);
}

bool values_follow_clock(const RelationNode& input, const RelationContext& context) {
  return conditions_follow_clock(input, context) && (input.changes || context.rules.is_view);
}

SqlResult<RelationPtr> clock_relation(const RelationPtr& input, Exprs parts, const std::vector<ExprPtr*>& uses,
                                      const RelationContext& context) {
  std::erase_if(parts, [&](const ExprPtr& it) { return !first_clock_call(it, input->row, context.catalog); });
  if (parts.empty()) return input;
  const ExprPtr column = next_clock_column(input->row);
  HW_ASSIGN(const BoundExpr now, bind_expression(*make_call("PROCTIME", {}), {.rules = context.rules.expressions}));
  RelationNode node = above(input, RelationNode::Clock{});
  node.row.add(column, now.type());
  HW_ASSIGN(std::vector<ClockProbe> probes, find_clock_probes(parts, node.row, context));
  node.operation = RelationNode::Clock{std::move(probes)};
  node.changes = true;
  if (node.window) node.window->lifetime.reset();
  for (ExprPtr* use : uses) {
    *use = rewrite(*use, [&](const ExprPtr& it) {
      return contains_expr(parts, *it) ? at_time(it, column, input->row, context.catalog) : nullptr;
    });
  }
  return share(std::move(node));
}

SqlResult<RelationPtr> clock_relation(const RelationPtr& input, Exprs& expressions, const RelationContext& context) {
  std::vector<ExprPtr*> uses;
  for (ExprPtr& expr : expressions) uses.push_back(&expr);
  return clock_relation(input, expressions, uses, context);
}

SqlResult<ClockedSides> clock_sides(ClockedSides join, const RelationContext& context) {
  const auto is_of_one_side = [&](const ExprPtr& it) {
    return has_columns_of(it, join.left) || has_columns_of(it, join.right);
  };
  join.term = rewrite(join.term, [&](const ExprPtr& it) -> ExprPtr {
    if (it->kind != ExprKind::between || is_of_one_side(it)) return nullptr;
    return conjunction(Exprs{make_operator(ExprKind::comparison, {it->args[0], it->args[1]}, ">="),
                             make_operator(ExprKind::comparison, {it->args[0], it->args[2]}, "<=")});
  });
  Exprs of_left, of_right;
  rewrite(join.term, [&](const ExprPtr& it) -> ExprPtr {
    return is_of_one_side(it) ? (has_columns_of(it, join.left) ? of_left : of_right).emplace_back(it) : nullptr;
  });
  // The right side comes first, because a part without columns counts as left, and may also stand in a right one.
  HW_ASSIGN(join.right, clock_relation(join.right, of_right, {&join.term}, context));
  HW_ASSIGN(join.left, clock_relation(join.left, of_left, {&join.term}, context));
  return join;
}

}  // namespace highwater::sql
