#include "sql/syntax/statement.h"

#include <algorithm>

namespace highwater::sql {
namespace {

// A reference to an entry of WITH is visited where it is defined, so the walk is linear in the text.
template <class Visit>
void for_each_query(const Query& query, const Visit& visit) {
  visit(query);
  for (const Relation& named : query.with) for_each_query(*named.query, visit);
  if (query.from.name.empty()) for_each_query(*query.from.query, visit);
  for (const Join& join : query.joins)
    if (join.right.name.empty()) for_each_query(*join.right.query, visit);
}

}  // namespace

ExprPtr make_row_number(const RowNumber& over, Position position) {
  Expr expr{.kind = ExprKind::row_number, .args = over.partition_by, .position = position};
  for (const SortItem& item : over.order_by) {
    expr.args.push_back(item.expr);
    expr.names.push_back(std::string(item.descends ? "DESC" : "ASC") + (item.nulls_first ? " FIRST" : " LAST"));
  }
  return make_expr(std::move(expr));
}

RowNumber split_row_number(const Expr& expr) {
  const std::size_t count = expr.args.size() - expr.names.size();
  RowNumber over{.partition_by = {expr.args.begin(), expr.args.end() - std::ssize(expr.names)}};
  for (std::size_t i = 0; i < expr.names.size(); ++i)
    over.order_by.push_back(
        {expr.args[count + i], expr.names[i].starts_with("DESC"), expr.names[i].ends_with("FIRST")});
  return over;
}

bool has_subquery(const Query& query) {
  return !query.with.empty() || query.from.query ||
         std::ranges::any_of(query.joins, [](const Join& join) { return join.right.query != nullptr; });
}

std::vector<Relation> named_sources(const Query& query) {
  std::vector<Relation> sources;
  for_each_query(query, [&](const Query& part) {
    if (!part.from.query) sources.push_back(part.from);
    for (const Join& join : part.joins)
      if (!join.right.query) sources.push_back(join.right);
  });
  return sources;
}

std::vector<ExprPtr> expressions_of(const Query& query) {
  std::vector<ExprPtr> all;
  for_each_query(query, [&](const Query& part) {
    all.insert(all.end(), {part.where, part.having});
    for (const SelectItem& item : part.select) all.push_back(item.expr);
    for (const Join& join : part.joins) all.push_back(join.condition);
    all.insert(all.end(), part.group_by.begin(), part.group_by.end());
    all.insert(all.end(), part.partition_by.begin(), part.partition_by.end());
  });
  std::erase(all, nullptr);
  return all;
}

}  // namespace highwater::sql
