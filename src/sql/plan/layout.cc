#include "sql/plan/layout.h"

#include <algorithm>

namespace highwater::sql {
namespace {

void collect_calls(const std::vector<ExprPtr>& expressions, FunctionKind kind, std::set<std::string>& seen,
                   std::vector<ExprPtr>& out) {
  for (const ExprPtr& expr : expressions) {
    const bool is_call =
        expr->kind == ExprKind::call || (expr->kind == ExprKind::aggregate_call && kind == FunctionKind::aggregate);
    // It could be a defined function, until respell() has made an aggregate_call of it.
    const bool is_undecided =
        expr->kind == ExprKind::call && kind == FunctionKind::aggregate && !is_reserved_function(expr->text);
    if (!is_call || is_undecided || function_kind(expr->text) != kind) {
      collect_calls(expr->args, kind, seen, out);
    } else if (seen.insert(to_sql(*expr)).second) {
      out.push_back(expr);
    }
  }
}

}  // namespace

void Layout::add(const ExprPtr& expr, const Type& type) {
  by_text_.emplace(to_sql(*expr), entries_.size());
  depths_.insert(expr->depth);
  entries_.push_back({expr, type});
}

void Layout::add(const std::string& alias, const Columns& columns) {
  for (const Column& column : columns) add(make_column(alias, column.name), column.type);
}

void Layout::add(const Layout& other) {
  for (const Entry& entry : other.entries_) add(entry.expr, entry.type);
}

std::vector<ExprPtr> Layout::expressions() const {
  std::vector<ExprPtr> all;
  for (const Entry& entry : entries_) all.push_back(entry.expr);
  return all;
}

std::size_t Layout::count_columns(std::string_view name) const {
  const auto has_name = [&](const Entry& it) { return it.expr->kind == ExprKind::column && it.expr->text == name; };
  return static_cast<std::size_t>(std::ranges::count_if(entries_, has_name));
}

std::set<std::size_t> Layout::used_by(const std::vector<ExprPtr>& expressions) const {
  std::set<std::size_t> used;
  for (const ExprPtr& each : expressions) {
    if (const auto slot = find(*each)) {
      used.insert(slot->index);
    } else {
      used.merge(used_by(each->args));
    }
  }
  return used;
}

std::optional<Slot> Layout::find(const Expr& expr) const {
  if (expr.kind == ExprKind::lambda_variable || !depths_.contains(expr.depth)) return std::nullopt;
  const auto found = by_text_.find(to_sql(expr));
  if (found == by_text_.end()) return std::nullopt;
  return Slot{found->second, entries_[found->second].type};
}

const Expr* Layout::missing_column(const Expr& expr) const {
  if (find(expr)) return nullptr;
  if (expr.kind == ExprKind::column) return &expr;
  for (const ExprPtr& arg : expr.args) {
    if (const Expr* missing = missing_column(*arg)) return missing;
  }
  return nullptr;
}

Scope Layout::scope(const Catalog& catalog, const Properties& properties) const {
  return {[this](const Expr& expr) { return find(expr); },
          catalog.custom_types(),
          properties,
          &catalog.functions,
          {},
          catalog.system};
}

std::string Layout::text() const {
  std::string out;
  for (const Entry& entry : entries_) out += (out.empty() ? "" : ", ") + to_sql(*entry.expr) + " " + entry.type.text();
  return out;
}

std::vector<ExprPtr> calls_in(const std::vector<ExprPtr>& expressions, FunctionKind kind) {
  std::set<std::string> seen;
  std::vector<ExprPtr> calls;
  collect_calls(expressions, kind, seen, calls);
  return calls;
}

}  // namespace highwater::sql
