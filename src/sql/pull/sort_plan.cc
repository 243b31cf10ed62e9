#include "sql/pull/sort_plan.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "sql/plan/layout.h"
#include "sql/types/conversion.h"

namespace highwater::sql {
namespace {

SqlResult<std::size_t> find_or_add_column(const ExprPtr& expr, const Analysis& analysis, Query& query,
                                          std::size_t& count) {
  const std::vector<ResultColumn>& columns = analysis.columns;
  if (is_literal(*expr)) {
    const std::size_t number = whole_number<std::size_t>(expr->text).value_or(0);
    if (expr->kind == ExprKind::integer_literal && number >= 1 && number <= columns.size()) return number - 1;
    return invalid(
        fmt::format("A constant in ORDER BY must be the position of a column, from 1 to {}.", columns.size()),
        expr->position);
  }
  const auto named = std::ranges::find(columns, expr->text, &ResultColumn::name);
  if (expr->kind == ExprKind::column && expr->qualifier.empty() && named != columns.end())
    return static_cast<std::size_t>(named - columns.begin());
  HW_TRY(NameScope(analysis.sources).resolve(expr, "ORDER BY"));
  for (const FunctionKind kind : {FunctionKind::aggregate, FunctionKind::table}) {
    if (const std::vector<ExprPtr> calls = calls_in({expr}, kind); !calls.empty())
      return invalid(fmt::format("ORDER BY cannot use the function {}.", calls[0]->text), calls[0]->position);
  }
  query.select.push_back({.expr = expr, .alias = fmt::format("ORDER BY {}", count), .position = expr->position});
  return count++;
}

}  // namespace

SqlResult<SortPlan> plan_sort(const Query& query, const Catalog& catalog) {
  HW_ASSIGN(const Analysis analysis, analyze(query, catalog, QueryUse::push));
  SortPlan plan{.query = query, .width = analysis.columns.size()};
  plan.query.order_by.clear();
  std::size_t count = plan.width;
  for (const SortItem& item : query.order_by) {
    HW_ASSIGN(const std::size_t column, find_or_add_column(item.expr, analysis, plan.query, count));
    plan.keys.push_back({column, item.descends, item.nulls_first, item.expr->position});
  }
  return plan;
}

SqlResult<void> SortPlan::check_types(const Columns& columns) const {
  for (const SortKey& key : keys) {
    const Type& type = columns[key.column].type;
    if (type.is_nested()) return invalid(fmt::format("Values of type {} have no order.", type.text()), key.position);
  }
  return {};
}

bool SortPlan::precedes(std::span<const Value> first, std::span<const Value> second) const {
  for (const SortKey& key : keys) {
    const Value& left = first[key.column];
    const Value& right = second[key.column];
    if (left.is_null() != right.is_null()) return left.is_null() == key.nulls_first;
    if (const auto order = compare_values(left, right); order != 0) return (order < 0) != key.descends;
  }
  return false;
}

}  // namespace highwater::sql
