#include "sql/pull/sort_plan.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "sql/plan/relation.h"

namespace highwater::sql {
namespace {

// The binder has checked the expression.
std::size_t find_or_add_column(const ExprPtr& expr, const std::vector<ResultColumn>& columns, Query& query,
                               std::size_t& count) {
  if (is_literal(*expr)) return whole_number<std::size_t>(expr->text).value_or(1) - 1;
  const auto named = std::ranges::find(columns, expr->text, &ResultColumn::name);
  if (expr->kind == ExprKind::column && expr->qualifier.empty() && named != columns.end())
    return static_cast<std::size_t>(named - columns.begin());
  query.select.push_back({.expr = expr, .alias = fmt::format("ORDER BY {}", count), .position = expr->position});
  return count++;
}

}  // namespace

SqlResult<SortPlan> plan_sort(const Query& query, const Catalog& catalog) {
  HW_ASSIGN(const BoundQuery bound, bind_query(query, catalog, {}, QueryUse::pull));
  const std::vector<ResultColumn>& columns = bound.analysis.columns;
  SortPlan plan{.query = query, .width = columns.size()};
  plan.query.order_by.clear();
  std::size_t count = plan.width;
  const Properties properties;
  const Scope scope =
      RelationContext{catalog, properties, QueryUse::pull, nullptr, bound.rules}.scope(bound.input->row);
  const auto* sort = std::get_if<RelationNode::Sort>(&bound.input->operation);
  if (sort != nullptr && query.limit) plan.page = ScanPage{sort->order, *query.limit};
  for (const SortItem& item : query.order_by) {
    ExprPtr value = item.expr;
    if (sort != nullptr) {
      const ExprPtr& resolved = sort->order[plan.keys.size()].expr;
      HW_ASSIGN(const ExprPtr key, sort_expression(resolved, scope));
      if (key != resolved) value = key;
    }
    plan.keys.push_back({find_or_add_column(value, columns, plan.query, count), item.descends, item.nulls_first});
  }
  return plan;
}

}  // namespace highwater::sql
