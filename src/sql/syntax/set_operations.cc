#include "sql/syntax/set_operations.h"

#include <memory>
#include <utility>

namespace highwater::sql {
namespace {

// The aliases of two subqueries, and their last columns.
constexpr const char* both_sides = "$SIDES";
constexpr const char* side_column = "$SIDE";
constexpr const char* counted_rows = "$COUNTED";
constexpr const char* copies_column = "$COPIES";

ExprPtr whole_literal(int number) { return make_literal(ExprKind::integer_literal, std::to_string(number)); }

// A plain SELECT gets the column itself, so that its literals still take the types of the other side.
Query with_side(Query query, int side, Position at) {
  if (!query.union_all.empty() || !query.with.empty() || !query.order_by.empty() || query.limit || query.offset ||
      query.emit != Emit::none || query.is_union)
    query = select_all_from(std::move(query), at);
  query.select.push_back({.expr = whole_literal(side), .alias = side_column, .position = at});
  return query;
}

}  // namespace

Query select_all_from(Query inner, Position at) {
  return {.select = {{.kind = SelectItem::Kind::all_columns, .position = at}},
          .from = {.position = at, .query = std::make_shared<Query>(std::move(inner))}};
}

Query make_set_operation(Query left, Query right, const SetOperation& operation) {
  const Position at = operation.position;
  Query sides = with_side(std::move(left), 0, at);
  sides.union_all.push_back(std::make_shared<Query>(with_side(std::move(right), 1, at)));
  Query groups = select_all_from(std::move(sides), at);
  groups.from.alias = both_sides;
  groups.group_by = {make_column(both_sides, side_column, at)};
  const ExprPtr on_right = make_call("SUM", groups.group_by, at);
  const ExprPtr on_left = make_operator(ExprKind::arithmetic, {make_call("COUNT", {}, at), on_right}, "-");
  const bool intersects = operation.kind == SetOperation::Kind::intersect;
  const ExprPtr copies = intersects ? make_call("LEAST", {on_left, on_right}, at)
                                    : make_operator(ExprKind::arithmetic, {on_left, on_right}, "-");
  groups.having = intersects || operation.keeps_duplicates
                      ? make_operator(ExprKind::comparison, {copies, whole_literal(0)}, ">")
                      : make_operator(ExprKind::comparison, {on_right, whole_literal(0)}, "=");
  if (!operation.keeps_duplicates) return select_all_from(std::move(groups), at);

  groups.select.push_back({.expr = copies, .alias = copies_column, .position = at});
  Query repeated = select_all_from(std::move(groups), at);
  repeated.from.alias = repeated.select[0].qualifier = counted_rows;
  const ExprPtr series =
      make_call("SERIES_ARRAY", {whole_literal(1), make_column(counted_rows, copies_column, at)}, at);
  repeated.joins.push_back(
      {.right = {.alias = "$SERIES", .position = at, .unnest = series, .column_names = {"$COPY"}}});
  return repeated;
}

void complete_set_operation(Query& query, std::vector<std::string>& columns) {
  if (query.from.alias == counted_rows) std::erase(columns, copies_column);
  if (query.from.alias != both_sides) return;
  std::erase(columns, side_column);
  query.group_by.clear();
  for (const std::string& name : columns) query.group_by.push_back(make_column(both_sides, name, query.from.position));
}

}  // namespace highwater::sql
