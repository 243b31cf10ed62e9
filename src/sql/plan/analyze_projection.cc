#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/analysis.h"
#include "sql/plan/layout.h"

namespace highwater::sql {
namespace {

// Turns the items of SELECT into named columns.
class SelectExpander {
 public:
  SelectExpander(const NameScope& scope, const Catalog& catalog, QueryUse use, Analysis& analysis)
      : scope_(scope), catalog_(catalog), use_(use), analysis_(analysis) {}

  SqlResult<void> add(const SelectItem& item) {
    if (item.kind == SelectItem::Kind::all_columns) return add_star(item);
    HW_ASSIGN(const ExprPtr expr, scope_.resolve(item.expr, "SELECT"));
    if (item.kind == SelectItem::Kind::all_fields) return add_fields(expr);
    const std::string name = item.alias.empty() ? name_of(*expr) : item.alias;
    const bool own_name = expr->kind == ExprKind::column && expr->text == name;
    if (is_system_column(name) && (use_ == QueryUse::persistent || !own_name)) {
      // The bounds of an aggregate's window are columns of its result anyway.
      if (own_name && is_window_bound(name) && analysis_.query.window) return {};
      return invalid(fmt::format("{} is a reserved column name. Give the column another name with AS.", name),
                     item.position);
    }
    analysis_.columns.push_back({name, expr});
    return {};
  }

 private:
  std::string unused_name(const std::string& base, int first_number) {
    int& number = next_number_.try_emplace(base, first_number).first->second;
    while (true) {
      std::string name = fmt::format("{}_{}", base, number++);
      if (claim(name)) return name;
    }
  }

  bool claim(const std::string& name) { return scope_.count(name) == 0 && generated_.insert(name).second; }

  std::string name_of(const Expr& expr) {
    if (expr.kind == ExprKind::column) return scope_.count(expr.text) > 1 ? star_name(expr) : expr.text;
    if (expr.kind == ExprKind::field) return claim(expr.text) ? expr.text : unused_name(expr.text, 1);
    return unused_name("KSQL_COL", 0);
  }

  std::string star_name(const Expr& column) const {
    return analysis_.joins.empty() || column.qualifier.empty() ? column.text : column.qualifier + "_" + column.text;
  }

  // The orders are ksqlDB's. They decide the layout of DELIMITED values and of generated schemas.
  std::vector<std::string> star_columns(const Source& source) const {
    std::vector<std::string> keys;
    std::vector<std::string> values;
    for (const Column& column : source.columns) (column.role == ColumnRole::key ? keys : values).push_back(column.name);
    const bool joined = !analysis_.joins.empty();
    if (source.window && (joined || use_ == QueryUse::push)) keys.insert(keys.end(), {"WINDOWSTART", "WINDOWEND"});
    if (analysis_.query.partition_by.empty()) {
      values.insert(values.begin(), keys.begin(), keys.end());
    } else {
      if (joined) values.insert(values.end(), {"ROWTIME", "ROWPARTITION", "ROWOFFSET"});
      values.insert(values.end(), keys.begin(), keys.end());
    }
    return values;
  }

  SqlResult<void> add_star(const SelectItem& item) {
    std::string only;
    if (!item.qualifier.empty()) {
      HW_ASSIGN(only, scope_.resolve_qualifier(item.qualifier, item.position));
    }
    std::vector<ExprPtr> keys;
    if (only.empty() || analysis_.joins.empty()) {
      if (!analysis_.drops_key()) keys = analysis_.query.partition_by;
      if (analysis_.synthetic_key && !contains_expr(keys, *analysis_.synthetic_key))
        keys.push_back(analysis_.synthetic_key);
    }
    for (const ExprPtr& key : keys)
      analysis_.columns.push_back({key->kind == ExprKind::column ? star_name(*key) : name_of(*key), key});
    for (const auto& [alias, source] : analysis_.sources) {
      if (!only.empty() && alias != only) continue;
      for (const std::string& name : star_columns(*source)) {
        const ExprPtr column = make_column(alias, name, item.position);
        if (!contains_expr(keys, *column)) analysis_.columns.push_back({star_name(*column), column});
      }
    }
    return {};
  }

  SqlResult<void> add_fields(const ExprPtr& expr) {
    HW_ASSIGN(const std::vector<std::string> names, struct_field_names(expr, analysis_.sources, catalog_));
    for (const std::string& name : names) {
      analysis_.columns.push_back(
          {name, make_expr({.kind = ExprKind::field, .text = name, .args = {expr}, .position = expr->position})});
    }
    return {};
  }

  const NameScope& scope_;
  const Catalog& catalog_;
  QueryUse use_;
  Analysis& analysis_;
  std::set<std::string> generated_;
  std::map<std::string, int> next_number_;
};

KeyExpressions result_key(const Analysis& analysis) {
  if (analysis.drops_key()) return {};
  const Query& query = analysis.query;
  KeyExpressions key;
  for (const ExprPtr& expr : query.group_by.empty() ? query.partition_by : query.group_by) key.push_back({expr});
  return key.empty() ? analysis.input_key : key;
}

SqlResult<void> mark_key(const std::vector<ExprPtr>& candidates, std::size_t index, QueryUse use, Analysis& analysis) {
  std::string wanted;
  for (const ExprPtr& candidate : candidates) {
    bool found = false;
    for (ResultColumn& column : analysis.columns) {
      if (!same_expr(*column.expr, *candidate)) continue;
      if (found && use == QueryUse::persistent) {
        return invalid(
            fmt::format("The key {0} is selected more than once. Use AS_VALUE({0}) for a copy.", to_sql(*candidate)),
            column.expr->position);
      }
      column.key_index = index;
      found = true;
    }
    if (found) return {};
    wanted += (wanted.empty() ? "" : " or ") + to_sql(*candidate);
  }
  if (use == QueryUse::push) return {};
  return invalid(fmt::format("A persistent query must select its key. Add {} to SELECT.", wanted),
                 analysis.query.select[0].position);
}

}  // namespace

SqlResult<void> analyze_projection(const NameScope& scope, const Catalog& catalog, QueryUse use, Analysis& analysis) {
  SelectExpander expander(scope, catalog, use, analysis);
  for (const SelectItem& item : analysis.query.select) {
    HW_TRY(expander.add(item));
    if (analysis.columns.size() > max_columns)
      return invalid(fmt::format("A query may select at most {} columns.", max_columns), item.position);
  }
  const KeyExpressions key = result_key(analysis);
  for (std::size_t i = 0; i < key.size(); ++i) HW_TRY(mark_key(key[i], i, use, analysis));
  std::set<std::string_view> names;
  for (const ResultColumn& column : analysis.columns) {
    if (names.insert(column.name).second) continue;
    return invalid(
        fmt::format("The result has two columns named {}. Rename one with AS.", quote_identifier(column.name)),
        column.expr->position);
  }
  if (use == QueryUse::push) return {};
  if (analysis.columns.size() == key.size()) {
    return invalid("The query selects no value column. AS_VALUE copies a key into the value.",
                   analysis.query.select[0].position);
  }
  std::vector<ResultColumn> keys_first(key.size());
  for (const ResultColumn& column : analysis.columns)
    (column.key_index ? keys_first[*column.key_index] : keys_first.emplace_back()) = column;
  analysis.columns = std::move(keys_first);
  return {};
}

}  // namespace highwater::sql
