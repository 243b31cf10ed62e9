// The first pass over a query: resolves names, expands stars, names the result's columns and finds its key. Afterwards
// every column reference carries its source's alias, so equal expressions are equal trees.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sql/plan/name_scope.h"

namespace highwater::sql {

inline constexpr std::size_t max_joins = 32;

// A persistent query must select its key and stores it in the record's key. A push query may select anything.
enum class QueryUse : std::uint8_t { persistent, push };

enum class JoinStrategy : std::uint8_t { stream_stream, stream_table, table_table, foreign_key };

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
  std::vector<AliasedSource> sources;
  std::vector<AnalyzedJoin> joins;  // joins[i] adds sources[i + 1]
  ExprPtr synthetic_key;            // the column that holds a join's key if no source column does
  KeyExpressions input_key;         // after the joins
  Query query;                      // with resolved clauses; see `columns` and `joins` for those two
  std::vector<ExprPtr> aggregates;
  std::vector<ExprPtr> table_functions;
  std::vector<ResultColumn> columns;
  SourceKind kind = SourceKind::stream;

  // PARTITION BY NULL
  bool drops_key() const {
    return query.partition_by.size() == 1 && query.partition_by[0]->kind == ExprKind::null_literal;
  }
};

SqlResult<Analysis> analyze(const Query& query, const Catalog& catalog, QueryUse use);

// The parts of analyze().
SqlResult<void> analyze_joins(NameScope& scope, Analysis& analysis);
SqlResult<void> analyze_projection(const NameScope& scope, const Catalog& catalog, QueryUse use, Analysis& analysis);

SqlResult<void> check_window(const WindowClause& window);
// LIMIT, ORDER BY and EMIT.
SqlResult<void> check_result_clauses(const Query& query, QueryUse use);
// For clauses that are evaluated before rows are exploded or aggregated.
SqlResult<void> check_scalar(const ExprPtr& expr, std::string_view clause);
SqlResult<void> resolve_keys(const NameScope& scope, std::string_view clause, std::vector<ExprPtr>& keys);

// Whether the expressions are exactly the columns of the key.
bool is_key(const KeyExpressions& key, const std::vector<ExprPtr>& expressions);

}  // namespace highwater::sql
