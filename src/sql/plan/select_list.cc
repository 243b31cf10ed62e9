#include "sql/plan/select_list.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

namespace highwater::sql {
namespace {

// For `expr->*`. The expression may read aggregates and table functions over the row.
SqlResult<Type> struct_type(const ExprPtr& expr, Layout row, const RelationContext& context) {
  for (const ExprPtr& call : calls_in({expr}, FunctionKind::aggregate)) {
    HW_ASSIGN(const BoundAggregate aggregate, bind_aggregate(*split_aggregate(call).call, context.scope(row)));
    row.add(call, aggregate.function->type());
  }
  for (const ExprPtr& call : calls_in({expr}, FunctionKind::table)) {
    HW_ASSIGN(const BoundExpr rows, bind_table_function(*call, context.scope(row)));
    row.add(call, rows.type().element());
  }
  HW_ASSIGN(const BoundExpr bound, bind_expression(*expr, context.scope(row)));
  if (bound.type().is(TypeKind::structure)) return bound.type();
  return invalid("->* needs a STRUCT, but got " + bound.type().text() + ".", expr->position);
}

class SelectList {
 public:
  SelectList(const Query& query, const FromClause& from, const NameScope& names, const Layout& row,
             const RelationContext& context, const Enclosing* outer)
      : query_(query), from_(from), names_(names), row_(row), context_(context), outer_(outer) {}

  SqlResult<std::vector<ResultColumn>> resolve() {
    for (const SelectItem& item : query_.select) HW_TRY(add_item(item));
    for (std::size_t i = 0; outer_ != nullptr && i < outer_->correlated.size(); ++i) {
      HW_ASSIGN(const ExprPtr expr, from_.resolve_scalar(respell(outer_->correlated[i], names_, context_), "WHERE"));
      HW_TRY(add_column(correlated_name(i), expr, expr->position));
    }
    return columns_;
  }

 private:
  // The names that a query does not give are ksqlDB's.
  std::string prefixed(const Expr& column) const {
    return from_.inputs().size() == 1 || column.qualifier.empty() ? column.text : column.qualifier + "_" + column.text;
  }

  std::string generated_name(const std::string& base, int first_number) {
    int& number = next_number_.try_emplace(base, first_number).first->second;
    while (true) {
      std::string name = fmt::format("{}_{}", base, number++);
      if (is_free(name)) return name;
    }
  }

  bool is_free(const std::string& name) const { return names_.count(name) == 0 && !taken_.contains(name); }

  std::string name_of(const Expr& expr, bool is_from_star = false) {
    if (expr.kind == ExprKind::column && is_postgres_pull(context_)) return from_.spelling(expr);
    if (expr.kind == ExprKind::column) {
      const bool is_plain = context_.use == QueryUse::pull || context_.rules.is_view
                                ? !taken_.contains(from_.spelling(expr))
                                : !is_from_star && names_.count(expr.text) == 1;
      return is_plain ? from_.spelling(expr) : prefixed(expr);
    }
    if (expr.kind == ExprKind::field) return is_free(expr.text) ? expr.text : generated_name(expr.text, 1);
    return generated_name("KSQL_COL", 0);
  }

  SqlResult<void> add_column(const std::string& name, const ExprPtr& expr, Position at) {
    if (taken_.contains(name) && is_postgres_pull(context_)) {
      // An ambiguous name must not lead to the first of its columns.
      const auto first = std::ranges::find(columns_, name, &ResultColumn::name);
      if (first != columns_.end() && !same_expr(*first->expr, *expr)) first->name += repeated_name_mark;
      return add_column(fmt::format("{}{}{}", name, repeated_name_mark, columns_.size()), expr, at);
    }
    if (!taken_.insert(name).second)
      return invalid(fmt::format("The result has two columns named {}. Rename one with AS.", quote_identifier(name)),
                     at);
    columns_.push_back({name, expr});
    if (columns_.size() <= max_columns) return {};
    return invalid(fmt::format("A query may select at most {} columns.", max_columns), at);
  }

  SqlResult<void> add_star(const SelectItem& item) {
    if (!query_.has_from()) return invalid("SELECT * needs FROM.", item.position);
    std::string only;
    if (!item.qualifier.empty()) {
      HW_ASSIGN(only, names_.resolve_qualifier(item.qualifier, item.position));
    }
    Exprs keys;
    if (only.empty() || from_.inputs().size() == 1) {
      if (context_.rules.keeps_record_keys) keys = partition_key(query_);
      if (from_.synthetic_key() && !context_.has_postgres_columns() && !contains_expr(keys, *from_.synthetic_key()))
        keys.push_back(from_.synthetic_key());
    }
    for (const FromClause::Merged& merged : from_.merged())
      if (only.empty()) HW_TRY(add_column(merged.name, merged.value, item.position));
    Exprs all = keys;
    for (const FromClause::Input& input : from_.inputs()) {
      if (!only.empty() && input.alias != only) continue;
      HW_TRY(names_.check_star(input.alias, item.position));
      std::vector<std::string> star = input.star;
      if (input.relation && input.relation->window && outer_ == nullptr && context_.use == QueryUse::push)
        star.insert(star.end(), {"WINDOWSTART", "WINDOWEND"});
      for (const std::string& name : star)
        if (const ExprPtr column = make_column(input.alias, name, item.position);
            !contains_expr(keys, *column) && !(only.empty() && from_.is_merged(*column)))
          all.push_back(column);
    }
    for (const ExprPtr& expr : all) HW_TRY(add_column(name_of(*expr, true), expr, item.position));
    return {};
  }

  SqlResult<void> add_fields(const ExprPtr& expr, Position at) {
    HW_ASSIGN(const Type type, struct_type(expr, row_, context_));
    for (const Type::Field& field : type.fields()) {
      if (is_system_column(field.name) && !context_.rules.keeps_record_keys) return reserved_name(field.name, at);
      const Expr read{.kind = ExprKind::field, .text = field.name, .args = {expr}, .position = at};
      HW_TRY(add_column(field.name, make_expr(read), at));
    }
    return {};
  }

  SqlResult<void> add_item(const SelectItem& item) {
    if (item.kind == SelectItem::Kind::all_columns) return add_star(item);
    HW_ASSIGN(ExprPtr expr, names_.resolve(item.expr, "SELECT"));
    if (expr->kind == ExprKind::null_literal && is_postgres_pull(context_) &&
        (outer_ == nullptr || !outer_->is_branch)) {
      HW_ASSIGN(expr, cast_to(expr, TypeKind::string));
    }
    if (item.kind == SelectItem::Kind::all_fields) return add_fields(expr, item.position);
    // A FULL JOIN with USING makes a call of a column, and the enclosing query a value.
    const bool is_merged =
        item.expr->kind == ExprKind::column && (expr->kind == ExprKind::call || expr->kind == ExprKind::outer_value);
    const std::string name = !item.alias.empty() ? item.alias : name_of(is_merged ? *item.expr : *expr);
    const bool has_own_name = expr->kind == ExprKind::column && expr->text == name;
    if (!is_system_column(name) ||
        (has_own_name && !(context_.rules.keeps_record_keys && context_.use == QueryUse::persistent)))
      return add_column(name, expr, item.position);
    // The bounds of an aggregate's window are columns of its result anyway.
    if (has_own_name && is_window_bound(name) && query_.window) return {};
    return reserved_name(name, item.position);
  }

  const Query& query_;
  const FromClause& from_;
  const NameScope& names_;
  const Layout& row_;
  const RelationContext& context_;
  const Enclosing* outer_;
  std::vector<ResultColumn> columns_;
  std::set<std::string> taken_;
  std::map<std::string, int> next_number_;
};

}  // namespace

Exprs partition_key(const Query& query) {
  const Exprs& key = query.partition_by;
  return key.size() == 1 && key[0]->kind == ExprKind::null_literal ? Exprs() : key;
}

SqlResult<std::vector<ResultColumn>> resolve_select_list(const Query& query, const FromClause& from,
                                                         const NameScope& names, const Layout& row,
                                                         const RelationContext& context, const Enclosing* outer) {
  return SelectList(query, from, names, row, context, outer).resolve();
}

}  // namespace highwater::sql
