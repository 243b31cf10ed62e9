// A subquery that reads the enclosing query only in equalities is a join.
#include <algorithm>

#include "sql/plan/standard_relations.h"

namespace highwater::sql {

Decorrelated split_correlation(const Query& subquery, const std::function<bool(const ExprPtr&)>& is_outer) {
  Decorrelated result{subquery};
  Exprs rest;
  for (const ExprPtr& term : and_terms(subquery.where)) {
    const auto is_side = [&](std::size_t outer) {
      const Exprs columns = columns_in({term->args[outer]});
      return !columns.empty() && std::ranges::all_of(columns, is_outer) &&
             std::ranges::none_of(columns_in({term->args[1 - outer]}), is_outer);
    };
    if (term->kind != ExprKind::comparison || term->text != "=" || (!is_side(0) && !is_side(1))) {
      rest.push_back(term);
      continue;
    }
    result.outer.push_back(term->args[is_side(0) ? 0 : 1]);
    result.inner.push_back(term->args[is_side(0) ? 1 : 0]);
  }
  result.query.where = conjunction(rest);
  return result;
}

SqlResult<Decorrelated> decorrelate(const Query& subquery, const std::vector<std::string>& aliases) {
  const auto is_outer = [&](const ExprPtr& column) {
    const std::string& alias = column->qualifier;
    return std::ranges::count(aliases, alias) > 0 && subquery.from.alias != alias &&
           std::ranges::none_of(subquery.joins, [&](const Join& join) { return join.right.alias == alias; });
  };
  Decorrelated result = split_correlation(subquery, is_outer);
  const Exprs expressions = own_expressions(result.query);
  const Exprs columns = columns_in(expressions);
  if (const auto found = std::ranges::find_if(columns, is_outer); found != columns.end())
    return unsupported(
        "A subquery can refer to columns of the enclosing query only with LATERAL, and only in equality conditions of "
        "its WHERE clause.",
        (*found)->position);
  const bool combines_rows = !subquery.group_by.empty() || !subquery.union_all.empty() ||
                             !calls_in(expressions, FunctionKind::aggregate).empty() ||
                             !find_all(expressions, is_over).empty();
  if (result.inner.empty() || !combines_rows) return result;
  return unsupported(
      "A subquery that reads the enclosing query cannot aggregate rows or use UNION. Group by the compared columns, "
      "and join the result.",
      result.outer[0]->position);
}

}  // namespace highwater::sql
