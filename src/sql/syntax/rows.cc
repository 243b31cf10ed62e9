#include "sql/syntax/rows.h"

namespace highwater::sql {
namespace {

ExprPtr exists_where(const Relation& from, const ExprPtr& condition) {
  const Query query{.select = {{.expr = make_literal(ExprKind::integer_literal, "1"), .position = from.position}},
                    .from = from,
                    .where = condition};
  return make_expr(
      {.kind = ExprKind::exists_query, .position = from.position, .query = std::make_shared<Query>(query)});
}

bool is_unknown_membership(const Expr& expr) {
  return expr.kind == ExprKind::logical_and && expr.args[1]->kind == ExprKind::null_literal && expr.args[0]->query &&
         expr.args[0]->query->from.alias == row_subquery_alias;
}

}  // namespace

ExprPtr make_row_membership(const std::vector<ExprPtr>& row, const std::shared_ptr<const Query>& rows, Position at) {
  Relation from{.alias = std::string(row_subquery_alias), .position = at, .query = rows};
  ExprPtr is_equal;
  for (const ExprPtr& value : row) {
    from.column_names.push_back(row_field_name(from.column_names.size()));
    const ExprPtr pair =
        make_operator(ExprKind::comparison, {value, make_column(from.alias, from.column_names.back(), at)}, "=");
    is_equal = is_equal ? make_operator(ExprKind::logical_and, {is_equal, pair}) : pair;
  }
  const ExprPtr is_unknown = exists_where(from, make_operator(ExprKind::is_null, {is_equal}));
  return make_operator(ExprKind::logical_or, {exists_where(from, is_equal),
                                              make_operator(ExprKind::logical_and, {is_unknown, make_expr({})})});
}

ExprPtr as_condition(const ExprPtr& condition) {
  return rewrite(condition, [](const ExprPtr& node) -> ExprPtr {
    if (node->kind != ExprKind::logical_or) return node->kind == ExprKind::logical_and ? nullptr : node;
    return is_unknown_membership(*node->args[1]) ? node->args[0] : nullptr;
  });
}

}  // namespace highwater::sql
