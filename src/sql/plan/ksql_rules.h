// Where ksqlDB differs: what it refuses, the order of its stars, its keys, and joins of records by their keys. The
// binder calls these for a query with Rules::keeps_record_keys, which is one SELECT over sources.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "sql/plan/relation.h"

namespace highwater::sql {

// `query` is as written. `inputs` are the Read nodes of its sources.
SqlResult<void> check_ksql_query(const Query& query, std::span<const RelationPtr> inputs, QueryUse use);
// `results` are the resolved expressions of SELECT and HAVING.
SqlResult<void> check_ksql_groups(const Query& query, const Exprs& results, const RelationNode& input,
                                  const RelationContext& context);
// The columns of a source that `*` selects.
std::vector<std::string> ksql_star(const Source& source, const Query& query, QueryUse use);
// Without arguments, SUM() and the like read the ROWTIME of the first source.
ExprPtr with_rowtime(const ExprPtr& call, const Query& query);
// Returns the number of key columns.
SqlResult<std::size_t> mark_ksql_key(BoundQuery& bound, QueryUse use);

// If no column equals the key of the joined rows, their last column does, and `names` learns it.
SqlResult<RelationPtr> join_by_keys(std::span<const RelationPtr> inputs, const Query& query, NameScope& names,
                                    const RelationContext& context);
// Whether the expressions are exactly the columns of the record's key.
bool is_record_key(const RelationNode& node, const Exprs& expressions);

inline const AliasedSource& source_read_by(const RelationNode& node) {
  return std::get<RelationNode::Read>(node.operation).from;
}

// The steps in which each record has the key of its row, as in ksqlDB's topologies.
SqlResult<void> add_ksql_steps(const BoundQuery& bound, const RelationContext& context, Plan& plan);

}  // namespace highwater::sql
