#include "sql/plan/ksql_rules.h"

#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/subquery_order.h"

namespace highwater::sql {
namespace {

SqlResult<void> check_sources(const Query& query, std::span<const RelationPtr> inputs, QueryUse use) {
  std::set<std::string> names;
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    const Source& source = *source_read_by(*inputs[i]).source;
    const Position at = i == 0 ? query.from.position : query.joins[i - 1].right.position;
    if (!names.insert(source.name).second)
      return invalid("A source may appear only once in a query without subqueries.", at);
    if (use == QueryUse::persistent && source.window && source.kind == SourceKind::table) {
      return invalid(
          "The windows of a table that is declared over an existing topic never expire, so the query's state would "
          "keep them all. To accept that, read the table in a subquery, where this check does not apply.",
          at);
    }
  }
  return {};
}

SqlResult<void> check_window_bounds(const Query& query, Exprs inputs) {
  inputs.insert(inputs.end(), {query.where, query.having});
  inputs.insert(inputs.end(), query.group_by.begin(), query.group_by.end());
  for (const ExprPtr& column : columns_in(inputs)) {
    if (!is_window_bound(column->text)) continue;
    return invalid(
        fmt::format("A windowed aggregation can use {} only in SELECT, outside aggregate functions.", column->text),
        column->position);
  }
  return {};
}

SqlResult<void> mark_key_column(const Exprs& candidates, std::size_t index, QueryUse use, Analysis& analysis) {
  std::string wanted;
  for (const ExprPtr& candidate : candidates) {
    bool found = false;
    for (ResultColumn& column : analysis.columns) {
      if (!same_expr(*column.expr, *candidate)) continue;
      if (found && use == QueryUse::persistent) {
        return invalid(
            fmt::format(
                "The key {0} is selected more than once. Use AS_VALUE({0}) to copy the key into a value column.",
                to_sql(*candidate)),
            column.expr->position);
      }
      column.key_index = index;
      found = true;
    }
    if (found) return {};
    wanted += (wanted.empty() ? "" : " or ") + to_sql(*candidate);
  }
  if (use != QueryUse::persistent) return {};
  return invalid(fmt::format("A persistent query must select its key. Add {} to SELECT.", wanted),
                 analysis.query.select[0].position);
}

}  // namespace

SqlResult<void> check_ksql_query(const Query& query, std::span<const RelationPtr> inputs, QueryUse use) {
  HW_TRY(check_sources(query, inputs, use));
  const Exprs calls = calls_in(expressions_of(query), FunctionKind::aggregate);
  if (query.window && query.group_by.empty()) return invalid("WINDOW needs a GROUP BY clause.", query.window->position);
  return query.window ? check_window_bounds(query, calls) : SqlResult<void>();
}

SqlResult<void> check_ksql_groups(const Query& query, const Exprs& results, const RelationNode& input,
                                  const RelationContext& context) {
  const Exprs calls = calls_in(results, FunctionKind::aggregate);
  if (query.group_by.empty()) {
    if (calls.empty()) return {};
    return invalid(fmt::format("The aggregate function {} needs a GROUP BY clause.", calls[0]->text),
                   calls[0]->position);
  }
  if (const Exprs exploding = calls_in(results, FunctionKind::table); !exploding.empty())
    return invalid("Table functions apply only to a stream without GROUP BY.", exploding[0]->position);
  if (!calls.empty()) return {};
  // A misspelled function is the likelier mistake, and binding names it.
  for (const ExprPtr& expr : results)
    if (input.row.missing_column(*expr) == nullptr) HW_TRY(context.bind(expr, input));
  return invalid("GROUP BY needs an aggregate function in SELECT or HAVING.", query.group_by[0]->position);
}

// The orders decide the layout of DELIMITED values and of generated schemas.
std::vector<std::string> ksql_star(const Source& source, const Query& query, QueryUse use) {
  std::vector<std::string> keys;
  std::vector<std::string> values;
  for (const Column& column : source.columns) (column.role == ColumnRole::key ? keys : values).push_back(column.name);
  const bool joined = !query.joins.empty();
  if (source.window && (joined || use != QueryUse::persistent)) keys.insert(keys.end(), {"WINDOWSTART", "WINDOWEND"});
  if (joined && !query.partition_by.empty()) values.insert(values.end(), {"ROWTIME", "ROWPARTITION", "ROWOFFSET"});
  values.insert(query.partition_by.empty() ? values.begin() : values.end(), keys.begin(), keys.end());
  return values;
}

ExprPtr with_rowtime(const ExprPtr& call, const Query& query) {
  if (!call->args.empty() || call->text == "COUNT") return call;
  Expr copy = *call;
  copy.args.push_back(make_column(query.from.alias, "ROWTIME", call->position));
  return make_expr(std::move(copy));
}

SqlResult<std::size_t> mark_ksql_key(BoundQuery& bound, QueryUse use) {
  if (bound.input->keys.empty()) return 0;
  const KeyExpressions& key = bound.input->keys[0].columns;
  const Query& query = bound.analysis.query;
  const std::size_t width = query.window ? query.group_by.size() : key.size();
  for (std::size_t i = 0; i < width; ++i) HW_TRY(mark_key_column(key[i], i, use, bound.analysis));
  return width;
}

namespace {

bool is_ordered_without_limit(const Query& query) {
  return !query.order_by.empty() && !query.limit && query.distinct_on.empty();
}

bool reads_unused_order(const Query& query, const Rules& rules) {
  const Query* used =
      rules.aggregates_in_order() && aggregates_ordered_subquery(query) ? query.from.query.get() : nullptr;
  return std::ranges::any_of(inputs_of(query), [&](const Query* input) {
    return (input != used && is_ordered_without_limit(*input)) || reads_unused_order(*input, rules);
  });
}

}  // namespace

std::vector<std::string> Plan::warnings() const {
  const auto is_eager = [](const AnalyzedJoin& join) {
    return join.kind != JoinKind::inner && join.within && !join.within->grace;
  };
  std::vector<std::string> texts;
  if (std::ranges::any_of(analysis.joins, is_eager))
    texts.emplace_back(
        "Without GRACE PERIOD, an outer join of streams emits an unmatched row at once, even if a match arrives later, "
        "as in ksqlDB. To emit only rows that stay unmatched, add GRACE PERIOD 0 SECONDS after WITHIN.");
  if (is_ordered_without_limit(analysis.query) || reads_unused_order(analysis.query, rules))
    texts.emplace_back(
        "ORDER BY without LIMIT has no effect here, because rows are written as they arrive. To read them in order, "
        "put ORDER BY into a pull query.");
  return texts;
}

}  // namespace highwater::sql
