#include "sql/plan/json_spellings.h"

#include <algorithm>

#include "sql/syntax/json_rows.h"
#include "sql/syntax/rows.h"

namespace highwater::sql {
namespace {

ExprPtr as_array_aggregate(const ExprPtr& written) {
  AggregateCall parts = split_aggregate(written);
  const Position at = written->position;
  const bool is_object = written->text.contains("OBJECT");
  Exprs args = parts.call->args;
  const std::size_t values = is_object ? 2 : 1;
  const bool is_ordered = args.size() == values + 1 && args.back()->kind == ExprKind::make_struct;
  if (args.size() != values && !is_ordered) return nullptr;
  // PostgreSQL finds the distinct values by sorting them.
  if (parts.is_distinct && !is_ordered && !is_object)
    args.push_back(make_expr({.kind = ExprKind::make_struct, .args = {args[0]}, .names = {"1 ASC LAST"}}));
  if (is_object) {
    args[1] =
        make_expr({.kind = ExprKind::make_struct, .args = {args[0], args[1]}, .names = {"K", "V"}, .position = at});
    args.erase(args.begin());
  }
  parts.call = make_call("ARRAY_AGG", args, at);
  const ExprPtr json = make_call(is_object ? "JSON_OF_PAIRS" : "JSON_OF_ROWS", {make_aggregate(parts)}, at);
  return written->text.starts_with("JSONB") ? make_jsonb_cast(json) : json;
}

// A row that an outer join has added is NULL as a whole.
ExprPtr row_value(const FromClause::Input& input, bool may_be_missing) {
  Expr row{.kind = ExprKind::make_struct};
  Exprs tests;
  for (const std::string& name : input.star) {
    row.names.push_back(input.spelling(name));
    tests.push_back(make_operator(ExprKind::is_null, {row.args.emplace_back(make_column(input.alias, name))}));
  }
  if (!may_be_missing || tests.empty()) return make_expr(std::move(row));
  return make_operator(ExprKind::searched_case, {conjunction(tests), make_expr({}), make_expr(std::move(row))});
}

bool is_json_aggregate(const Expr& expr) {
  constexpr std::string_view names[] = {"JSON_AGG", "JSONB_AGG", "JSON_OBJECT_AGG", "JSONB_OBJECT_AGG"};
  return (expr.kind == ExprKind::call || expr.kind == ExprKind::aggregate_call) &&
         std::ranges::count(names, expr.text) > 0;
}

// The unqualified names in places where they may stand for a whole row.
struct RowUses {
  std::set<std::string> in_json;
  std::set<std::string> tested;    // whether an outer join has found the row
  std::set<std::string> by_field;  // IS [NOT] NULL tests every field of a row, which is not supported
};

RowUses find_row_uses(const Query& query) {
  RowUses uses;
  const auto add = [](std::set<std::string>& names, const ExprPtr& expr) {
    if (expr->kind != ExprKind::column) return;
    if (expr->qualifier.empty()) names.insert(expr->text);
    if (expr->text == whole_row) names.insert(expr->qualifier);
  };
  find_all(own_expressions(query), [&](const Expr& expr) {
    const bool is_call = expr.kind == ExprKind::call || expr.kind == ExprKind::aggregate_call;
    for (const ExprPtr& arg : is_call&& expr.text.contains("JSON") ? expr.args : Exprs())
      add(uses.in_json, arg->text == "ARRAY_AGG" && !arg->args.empty() ? arg->args[0] : arg);
    if (expr.kind == ExprKind::is_distinct && expr.args[1]->kind == ExprKind::null_literal)
      add(uses.tested, expr.args[0]);
    if (expr.kind == ExprKind::call && expr.text == "COUNT" && expr.args.size() == 1) add(uses.tested, expr.args[0]);
    if (expr.kind == ExprKind::is_null) add(uses.by_field, expr.args[0]);
    return false;
  });
  return uses;
}

}  // namespace

bool needs_json_spelling(const Expr& expr, const Catalog& catalog) {
  return (is_json_aggregate(expr) || json_rows_of(expr).arrays.size() == 1) && !catalog.functions.contains(expr.text);
}

ExprPtr without_json_call(const ExprPtr& expr, const Catalog& catalog) {
  if (!needs_json_spelling(*expr, catalog)) return nullptr;
  if (is_json_aggregate(*expr)) return as_array_aggregate(expr);
  return make_call("EXPLODE", json_rows_of(*expr).arrays, expr->position);
}

void add_row_names(Query& query, std::span<const FromClause::Input> inputs, NameScope& names) {
  const RowUses uses = find_row_uses(query);
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    const FromClause::Input& input = inputs[i];
    const Relation& relation = i == 0 ? query.from : query.joins[i - 1].right;
    const ExprPtr& array = relation.unnest;
    const auto may_lack_it = [&](const Join& join) {
      const auto right = static_cast<std::size_t>(&join - query.joins.data()) + 1;
      return join.kind != JoinKind::inner && right >= i && join.kind != (right == i ? JoinKind::right : JoinKind::left);
    };
    const bool may_be_missing = std::ranges::any_of(query.joins, may_lack_it);
    // A missing row is told by its NULLs, and only a source's row has a key that rules them out.
    const bool is_used = uses.in_json.contains(input.alias) ||
                         ((relation.is_source() || (!array && !may_be_missing)) && uses.tested.contains(input.alias));
    if (is_used && !array) names.add_outer(*make_column(input.alias, whole_row), row_value(input, may_be_missing));
    if (names.count(input.alias) > 0) continue;
    if (array && lists_json_elements(*array) && input.star.size() == 1) {
      names.add_outer(*make_column("", input.alias), make_column(input.alias, input.star[0]));
      for (SelectItem& item : query.select)
        if (item.kind == SelectItem::Kind::expression && item.alias.empty() &&
            same_expr(*item.expr, *make_column("", input.alias)))
          item.alias = input.alias;
    } else if (is_used && !uses.by_field.contains(input.alias) &&
               (!uses.in_json.contains(input.alias) || names.check_star(input.alias, {}))) {
      names.add_outer(*make_column("", input.alias), row_value(input, may_be_missing));
    }
  }
}

}  // namespace highwater::sql
