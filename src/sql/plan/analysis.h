// What the binder has found out about a query, beside its tree, and the checks of single clauses. Every resolved column
// reference carries its source's alias, so equal expressions are equal trees.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sql/plan/name_scope.h"
#include "sql/plan/rules.h"

namespace highwater::sql {

inline constexpr std::size_t max_joins = 32;

enum class JoinStrategy : std::uint8_t { stream_stream, stream_table, table_table, foreign_key };

// A join of records by their keys, under ksqlDB's rules.
struct AnalyzedJoin {
  JoinKind kind = JoinKind::inner;
  JoinStrategy strategy = JoinStrategy::stream_stream;
  std::optional<JoinWindow> within;
  ExprPtr left;   // over the sources before this join
  ExprPtr right;  // over the joined source
  bool left_is_key = false;
  bool right_is_key = false;
};

// For each column of a key, the expressions that equal it, the preferred one first.
using KeyExpressions = std::vector<std::vector<ExprPtr>>;

struct ResultColumn {
  std::string name;
  ExprPtr expr;
  std::optional<std::size_t> key_index;
};

struct Analysis {
  std::vector<AliasedSource> sources;  // each once, also those of subqueries
  std::vector<AnalyzedJoin> joins;     // joins[i] adds sources[i + 1]
  // The rest describes the outermost SELECT.
  Query query;  // with WHERE, GROUP BY, PARTITION BY and HAVING resolved
  std::vector<ExprPtr> aggregates;
  std::vector<ResultColumn> columns;
  SourceKind kind = SourceKind::stream;

  // PARTITION BY NULL
  bool drops_key() const {
    return query.partition_by.size() == 1 && query.partition_by[0]->kind == ExprKind::null_literal;
  }
};

std::unexpected<Error> reserved_name(const std::string& name, Position at);
SqlResult<void> check_window(const WindowClause& window);
// LIMIT, ORDER BY and EMIT.
SqlResult<void> check_result_clauses(const Query& query, QueryUse use);
// For clauses that are evaluated before rows are exploded or aggregated.
SqlResult<void> check_scalar(const ExprPtr& expr, std::string_view clause);
SqlResult<void> resolve_keys(const NameScope& scope, std::string_view clause, std::vector<ExprPtr>& keys);

}  // namespace highwater::sql
