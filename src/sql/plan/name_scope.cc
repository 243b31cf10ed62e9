#include "sql/plan/name_scope.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::sql {

NameScope::NameScope(const std::vector<AliasedSource>& sources, const OuterNames* enclosing) : enclosing_(enclosing) {
  for (const auto& [alias, source] : sources) {
    aliases_[alias] = alias;
    aliases_.emplace(source->name, alias);
    for (const Column& column : source->readable_columns()) add(alias, column.name);
  }
}

void NameScope::add_absent(const std::string& alias, const SourcePtr& source) {
  if (!source->absent.empty()) incomplete_[alias] = source;
}

SqlResult<void> NameScope::check_star(const std::string& alias, Position position) const {
  const auto found = incomplete_.find(alias);
  if (found == incomplete_.end()) return {};
  return unsupported(absent_column_text(*found->second, found->second->absent[0]), position);
}

std::size_t NameScope::count(const std::string& name) const {
  const auto found = owners_.find(name);
  return found == owners_.end() ? 0 : found->second.size();
}

bool NameScope::has(const std::string& qualifier, const std::string& name) const {
  const auto found = owners_.find(name);
  const auto alias = aliases_.find(qualifier);
  return found != owners_.end() &&
         (qualifier.empty() || (alias != aliases_.end() && found->second.contains(alias->second)));
}

std::string NameScope::name_in_any_case(const std::string& qualifier, const std::string& name) const {
  for (const auto& [own, owners] : owners_)
    if (own.size() == name.size() && upper_case(own) == upper_case(name) && has(qualifier, own)) return own;
  return {};
}

bool NameScope::covers(const Expr& column) const {
  return (column.qualifier.empty() ? owners_.contains(column.text) : aliases_.contains(column.qualifier)) ||
         outer_.contains(to_sql(column));
}

SqlResult<std::string> NameScope::resolve_qualifier(const std::string& qualifier, Position position) const {
  if (const auto found = aliases_.find(qualifier); found != aliases_.end()) return found->second;
  const std::string hint =
      count(qualifier) > 0 ? " Use -> to read a field of a struct." : suggest_key(qualifier, aliases_);
  return invalid(ErrorCause::unknown_source,
                 fmt::format("{} is not a source or alias of this query.{}", quote_identifier(qualifier), hint),
                 position);
}

SqlResult<ExprPtr> NameScope::resolve_column(const Expr& column, std::string_view clause) const {
  if (const auto outer = outer_.empty() ? outer_.end() : outer_.find(to_sql(column)); outer != outer_.end())
    return outer->second;
  for (const auto& [owner, source] : incomplete_)
    if ((column.qualifier.empty() || column.qualifier == owner) && std::ranges::count(source->absent, column.text) > 0)
      return unsupported(absent_column_text(*source, column.text), column.position);
  if (ExprPtr value = enclosing_ != nullptr && !covers(column) ? (*enclosing_)(column) : nullptr) return value;
  std::string alias;
  if (!column.qualifier.empty()) {
    HW_ASSIGN(alias, resolve_qualifier(column.qualifier, column.position));
  }
  const auto found = owners_.find(column.text);
  if (found == owners_.end()) {
    std::string hint = suggest_key(column.text, owners_);
    if (hint.empty() && alias.empty() && quote_identifier(column.text) != column.text)
      hint = " Write a string in single quotes; double quotes and backticks enclose a name.";
    return invalid(ErrorCause::unknown_column,
                   fmt::format("{} column {} cannot be resolved.{}", clause, to_sql(column), hint), column.position);
  }
  const std::set<std::string>& owners = found->second;
  if (owners.contains(alias)) return make_column(alias, column.text, column.position);
  ExprPtr first = make_column(*owners.begin(), column.text, column.position);
  if (!alias.empty()) {
    return invalid(
        ErrorCause::unknown_column,
        fmt::format("{} column {} cannot be resolved. Did you mean {}?", clause, to_sql(column), to_sql(*first)),
        column.position);
  }
  if (owners.size() == 1) return first;
  return invalid(fmt::format("Column {} is ambiguous. Write {} or {}.", to_sql(column), to_sql(*first),
                             to_sql(*make_column(*owners.rbegin(), column.text))),
                 column.position);
}

SqlResult<ExprPtr> NameScope::resolve(const ExprPtr& expr, std::string_view clause) const {
  if (expr->kind == ExprKind::column) return resolve_column(*expr, clause);
  if (expr->args.empty()) return expr;
  Expr copy = *expr;
  for (ExprPtr& arg : copy.args) {
    HW_ASSIGN(arg, resolve(arg, clause));
  }
  return make_expr(std::move(copy));
}

void collect_columns(const ExprPtr& expr, std::vector<ExprPtr>& out) {
  if (!expr) return;
  if (expr->kind == ExprKind::column) out.push_back(expr);
  for (const ExprPtr& arg : expr->args) collect_columns(arg, out);
}

std::vector<ExprPtr> columns_in(const std::vector<ExprPtr>& expressions) {
  std::vector<ExprPtr> columns;
  for (const ExprPtr& expr : expressions) collect_columns(expr, columns);
  return columns;
}

bool has_outer_value(const ExprPtr& expr) {
  return expr->kind == ExprKind::outer_value || std::ranges::any_of(expr->args, has_outer_value);
}

bool contains_expr(const std::vector<ExprPtr>& expressions, const Expr& expr) {
  return std::ranges::any_of(expressions, [&](const ExprPtr& other) { return same_expr(*other, expr); });
}

}  // namespace highwater::sql
