#include "sql/plan/subquery_order.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/whole_number.h"

namespace highwater::sql {
namespace {

// The number of arguments before the ORDER BY; 0 unless the result shows the order of the rows.
std::size_t collected_arguments(const Expr& expr) {
  if (expr.kind != ExprKind::call && expr.kind != ExprKind::aggregate_call) return 0;
  if (expr.text == "ARRAY_AGG" || expr.text == "JSON_AGG" || expr.text == "JSONB_AGG") return 1;
  return expr.text == "STRING_AGG" || expr.text == "JSON_OBJECT_AGG" || expr.text == "JSONB_OBJECT_AGG" ? 2 : 0;
}

// The name under which the subquery selects a key of its ORDER BY. Empty if it has none.
std::string selected_name_of(const Expr& key, const Relation& relation) {
  const std::vector<SelectItem>& items = relation.query->select;
  const auto own_name = [](const SelectItem& item) {
    return item.alias.empty() && item.expr && item.expr->kind == ExprKind::column ? item.expr->text : item.alias;
  };
  const auto is_star = [](const SelectItem& item) { return item.kind != SelectItem::Kind::expression; };
  const bool is_column = key.kind == ExprKind::column;
  auto found = is_column && key.qualifier.empty() ? std::ranges::find(items, key.text, own_name) : items.end();
  if (key.kind == ExprKind::integer_literal) {
    const std::ptrdiff_t number = whole_number<std::ptrdiff_t>(key.text).value_or(0);
    if (number < 1 || number > std::ssize(items) || std::ranges::any_of(items, is_star)) return {};
    found = items.begin() + (number - 1);
  }
  if (found == items.end())
    found = std::ranges::find_if(items, [&](const SelectItem& it) { return !is_star(it) && same_expr(*it.expr, key); });
  if (std::ranges::any_of(items, is_star) && !relation.column_names.empty()) return {};
  if (found != items.end()) {
    const auto index = static_cast<std::size_t>(found - items.begin());
    return index < relation.column_names.size() ? relation.column_names[index] : own_name(*found);
  }
  const auto selects_key = [&](const SelectItem& item) {
    return item.kind == SelectItem::Kind::all_columns &&
           (item.qualifier.empty() || item.qualifier == key.qualifier || relation.query->joins.empty());
  };
  return is_column && std::ranges::any_of(items, selects_key) ? key.text : "";
}

}  // namespace

bool aggregates_ordered_subquery(const Query& query) {
  const Relation& from = query.from;
  if (!from.query || from.query->order_by.empty() || !query.joins.empty()) return false;
  const auto is_selected = [&](const SortItem& item) { return !selected_name_of(*item.expr, from).empty(); };
  return std::ranges::all_of(from.query->order_by, is_selected) &&
         !find_all(own_expressions(query), collected_arguments).empty();
}

void order_aggregates_as_subquery(Query& query, const Catalog& catalog) {
  if (!aggregates_ordered_subquery(query)) return;
  Expr order{.kind = ExprKind::make_struct, .position = query.from.position};
  for (const SortItem& item : query.from.query->order_by) {
    order.args.push_back(make_column(query.from.alias, selected_name_of(*item.expr, query.from), item.expr->position));
    order.names.push_back(fmt::format("{} {} {}", order.args.size(), item.descends ? "DESC" : "ASC",
                                      item.nulls_first ? "FIRST" : "LAST"));
  }
  const auto ordered = [&](const ExprPtr& node) -> ExprPtr {
    if (collected_arguments(*node) == 0 || catalog.functions.contains(node->text)) return nullptr;
    AggregateCall parts = split_aggregate(node);
    if (parts.is_distinct || parts.call->args.size() != collected_arguments(*node)) return nullptr;
    Expr call = *parts.call;
    call.args.push_back(make_expr(order));
    parts.call = make_expr(std::move(call));
    return make_aggregate(parts);
  };
  for (SelectItem& item : query.select) item.expr = rewrite(item.expr, ordered);
  query.having = rewrite(query.having, ordered);
  for (SortItem& item : query.order_by) item.expr = rewrite(item.expr, ordered);
}

}  // namespace highwater::sql
