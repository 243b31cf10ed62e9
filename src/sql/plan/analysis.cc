#include "sql/plan/analysis.h"

#include <fmt/core.h>

#include "sql/plan/layout.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t max_windows_per_record = 100'000;

SqlResult<void> add_relation(const Relation& relation, const Catalog& catalog, QueryUse use, Analysis& analysis) {
  if (analysis.sources.size() > max_joins)
    return invalid(fmt::format("A query may have at most {} joins.", max_joins), relation.position);
  HW_ASSIGN(const SourcePtr source, catalog.require_source(relation.name, relation.position));
  for (const AliasedSource& other : analysis.sources) {
    if (other.source == source)
      return invalid("A source may appear only once in a query without subqueries.", relation.position);
    if (other.alias == relation.alias) return invalid("Two sources have the same alias.", relation.position);
  }
  if (use == QueryUse::persistent && source->window && source->kind == SourceKind::table) {
    return invalid(
        "The windows of a declared table never expire, so a query would keep them all. To accept that, read "
        "it in a subquery.",
        relation.position);
  }
  analysis.sources.push_back({relation.alias, source});
  return {};
}

SqlResult<void> check_clauses(const Query& query, SourceKind input, QueryUse use) {
  HW_TRY(check_result_clauses(query, use));
  if (query.having && query.group_by.empty()) return invalid("HAVING needs a GROUP BY clause.", query.having->position);
  if (!query.partition_by.empty() && (input == SourceKind::table || !query.group_by.empty())) {
    return invalid("PARTITION BY applies only to a stream without GROUP BY.", query.partition_by[0]->position);
  }
  if (!query.window) return {};
  if (query.group_by.empty()) return invalid("WINDOW needs a GROUP BY clause.", query.window->position);
  if (input == SourceKind::table) return invalid("WINDOW applies only to a stream.", query.window->position);
  return check_window(*query.window);
}

SqlResult<void> resolve_clauses(const NameScope& scope, Query& query) {
  if (query.where) {
    HW_ASSIGN(query.where, scope.resolve(query.where, "WHERE"));
    HW_TRY(check_scalar(query.where, "WHERE"));
  }
  if (query.having) {
    HW_ASSIGN(query.having, scope.resolve(query.having, "HAVING"));
  }
  HW_TRY(resolve_keys(scope, "GROUP BY", query.group_by));
  return resolve_keys(scope, "PARTITION BY", query.partition_by);
}

SqlResult<void> find_calls(Analysis& analysis) {
  const Query& query = analysis.query;
  std::vector<ExprPtr> results;
  for (const ResultColumn& column : analysis.columns) results.push_back(column.expr);
  if (query.having) results.push_back(query.having);
  analysis.aggregates = calls_in(results, FunctionKind::aggregate);
  analysis.table_functions = calls_in(results, FunctionKind::table);
  for (const auto* calls : {&analysis.aggregates, &analysis.table_functions}) {
    for (const ExprPtr& call : *calls) {
      for (const ExprPtr& arg : call->args) HW_TRY(check_scalar(arg, "an argument of " + call->text));
    }
  }
  if (!analysis.table_functions.empty() && analysis.kind == SourceKind::table) {
    return invalid("Table functions apply only to a stream without GROUP BY.", analysis.table_functions[0]->position);
  }
  if (query.group_by.empty() && !analysis.aggregates.empty()) {
    return invalid(fmt::format("The aggregate function {} needs a GROUP BY clause.", analysis.aggregates[0]->text),
                   analysis.aggregates[0]->position);
  }
  return {};
}

SqlResult<void> check_window_bounds(const Analysis& analysis) {
  std::vector<ExprPtr> inputs = {analysis.query.where, analysis.query.having};
  inputs.insert(inputs.end(), analysis.query.group_by.begin(), analysis.query.group_by.end());
  inputs.insert(inputs.end(), analysis.aggregates.begin(), analysis.aggregates.end());
  for (const ExprPtr& column : columns_in(inputs)) {
    if (!is_window_bound(column->text)) continue;
    return invalid(
        fmt::format("A windowed aggregation can use {} only in SELECT, outside aggregate functions.", column->text),
        column->position);
  }
  return {};
}

}  // namespace

SqlResult<void> check_window(const WindowClause& window) {
  if (window.advance <= 0 || window.advance > window.size) {
    return invalid("A window's size and advance must be positive, and the advance at most the size.", window.position);
  }
  if (window.size / window.advance > max_windows_per_record) {
    return invalid(
        fmt::format("A record may fall into at most {} windows. Increase ADVANCE BY.", max_windows_per_record),
        window.position);
  }
  if (window.retention && *window.retention < window.size + window.grace.value_or(0)) {
    return invalid("RETENTION must be at least the window's size plus its grace period.", window.position);
  }
  return {};
}

SqlResult<void> check_result_clauses(const Query& query, QueryUse use) {
  const Position at = query.from.position;
  if (query.limit && use == QueryUse::persistent) return invalid("A persistent query cannot have a LIMIT.", at);
  if (!query.order_by.empty() && (use == QueryUse::persistent || query.emit != Emit::none))
    return invalid("Only a pull query can have ORDER BY, because other results never end.",
                   query.order_by[0].expr->position);
  if (query.emit == Emit::final && !query.window) return invalid("EMIT FINAL needs a windowed aggregation.", at);
  return {};
}

SqlResult<void> check_scalar(const ExprPtr& expr, std::string_view clause) {
  for (const FunctionKind kind : {FunctionKind::aggregate, FunctionKind::table}) {
    const std::vector<ExprPtr> calls = calls_in({expr}, kind);
    if (calls.empty()) continue;
    return invalid(fmt::format("The {} function {} cannot be used in {}.",
                               kind == FunctionKind::table ? "table" : "aggregate", calls[0]->text, clause),
                   calls[0]->position);
  }
  return {};
}

SqlResult<void> resolve_keys(const NameScope& scope, std::string_view clause, std::vector<ExprPtr>& keys) {
  if (keys.size() > max_columns)
    return invalid(fmt::format("{} takes at most {} expressions.", clause, max_columns), keys[0]->position);
  std::set<std::string> seen;
  for (ExprPtr& key : keys) {
    HW_ASSIGN(key, scope.resolve(key, clause));
    HW_TRY(check_scalar(key, clause));
    if (!seen.insert(to_sql(*key)).second)
      return invalid(fmt::format("{} lists {} twice.", clause, to_sql(*key)), key->position);
  }
  return {};
}

SqlResult<Analysis> analyze(const Query& query, const Catalog& catalog, QueryUse use) {
  Analysis analysis{.query = query};
  HW_TRY(add_relation(query.from, catalog, use, analysis));
  for (const Join& join : query.joins) HW_TRY(add_relation(join.right, catalog, use, analysis));
  analysis.kind = analysis.sources[0].source->kind;
  HW_TRY(check_clauses(query, analysis.kind, use));
  NameScope scope(analysis.sources);
  HW_TRY(analyze_joins(scope, analysis));
  if (query.window) {
    for (const char* bound : {"WINDOWSTART", "WINDOWEND"}) scope.add(query.from.alias, bound);
  }
  if (!query.group_by.empty()) analysis.kind = SourceKind::table;
  HW_TRY(resolve_clauses(scope, analysis.query));
  HW_TRY(analyze_projection(scope, catalog, use, analysis));
  HW_TRY(find_calls(analysis));
  if (query.window) HW_TRY(check_window_bounds(analysis));
  return analysis;
}

}  // namespace highwater::sql
