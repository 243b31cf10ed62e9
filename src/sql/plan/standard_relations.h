// The constructors of the nodes that only standard SQL has, and the forms that are written with other nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sql/plan/clock_course.h"
#include "sql/plan/relation.h"

namespace highwater::sql {

// relation_windows.cc
// WINDOW_START, WINDOW_END and WINDOW_TIME, without a qualifier.
const Exprs& window_columns();
// The time is resolved.
SqlResult<RelationPtr> windows_relation(const RelationPtr& input, const TableWindow& window,
                                        const RelationContext& context);
// TUMBLE or HOP in FROM, over the columns of `alias`. The bounds become such columns, and hide those of their names.
SqlResult<RelationPtr> table_window_relation(const RelationPtr& input, TableWindow window, const std::string& alias,
                                             const RelationContext& context);
// Whether it is TUMBLE(...), HOP(...) or SESSION(...) as Flink has them in GROUP BY.
bool is_group_window(const Expr& expr);
// Replaces such a window in the resolved GROUP BY, and calls such as TUMBLE_END(...) in `results`.
SqlResult<RelationPtr> lower_group_window(const RelationPtr& input, Query& query, const std::vector<ExprPtr*>& results,
                                          const RelationContext& context);

// relation_over.cc
// The calls have the same partitions and order.
SqlResult<RelationPtr> over_relation(const RelationPtr& input, const Exprs& calls, std::optional<std::int64_t> limit,
                                     const RelationContext& context);

// relation_sets.cc
SqlResult<BoundQuery> unite(const std::vector<BoundQuery>& written, const RelationContext& context);
// The rows of the result have at least the expressions.
SqlResult<RelationPtr> distinct_relation(const RelationPtr& input, const Exprs& columns,
                                         const RelationContext& context);
// What a condition needs to know about `value IN (subquery)`.
enum class MembershipUse : std::uint8_t {
  required,  // only the rows for which it is true remain
  truth,     // NULL may be taken for false
  value,
};
struct Membership {
  RelationPtr rows;
  ExprPtr result;  // over these
};
// The columns that it adds have the qualifier `alias`.
SqlResult<Membership> test_membership(const RelationPtr& input, const ExprPtr& value, const BoundQuery& subquery,
                                      const std::string& alias, MembershipUse use, const RelationContext& context);
// What a SELECT without FROM reads. It has no columns.
SqlResult<RelationPtr> one_row_relation(Position at, const RelationContext& context);
// Appends the columns of UNNEST, whose arrays are resolved. A left join keeps a row without elements.
SqlResult<RelationPtr> unnest_relation(const RelationPtr& input, const Relation& unnest, const RelationContext& context,
                                       JoinKind kind = JoinKind::inner);
SqlResult<RelationPtr> identity_relation(const RelationPtr& input, const Exprs& columns, const ExprPtr& key,
                                         const RelationContext& context);

// recursion.cc
// A name of WITH RECURSIVE, while the part of its query that reads it is resolved.
struct RecursiveName {
  std::string name;
  Columns columns;
  RelationNode::Iteration last;
  const RecursiveName* outer = nullptr;
};
// For a recursive relation with its query, and for one without.
SqlResult<BoundQuery> resolve_recursion(const Relation& relation, const RelationContext& context);
SqlResult<RelationPtr> iteration_relation(const Relation& relation, const RelationContext& context);

// relation_clock.cc
// Otherwise they read the clock once: in a pull query, or when a row of a stream arrives.
bool conditions_follow_clock(const RelationNode& input, const RelationContext& context);
bool values_follow_clock(const RelationNode& input, const RelationContext& context);
// If `parts` read the clock, appends it as a column, and makes them read that wherever they stand in `uses`.
SqlResult<RelationPtr> clock_relation(const RelationPtr& input, Exprs parts, const std::vector<ExprPtr*>& uses,
                                      const RelationContext& context);
SqlResult<RelationPtr> clock_relation(const RelationPtr& input, Exprs& expressions, const RelationContext& context);
// The same for a term of a join, each of whose parts gets the clock from the side that it reads.
struct ClockedSides {
  RelationPtr left;
  RelationPtr right;
  ExprPtr term;
};
SqlResult<ClockedSides> clock_sides(ClockedSides join, const RelationContext& context);

// time_filter.cc
// Takes the comparisons that can be solved for the current time out of `terms`, unless they are to be made only once.
SqlResult<RelationPtr> time_filter_relation(const RelationPtr& input, Exprs& terms, const RelationContext& context);
// For the rows of a table, which would keep what an earlier time has let pass.
SqlResult<void> check_clock_terms(const RelationNode& node, const Catalog& catalog);

// spellings.cc
// Whether selected expressions get PostgreSQL's names, which may repeat, and subqueries have all its forms.
inline bool is_postgres_pull(const RelationContext& context) {
  return context.use == QueryUse::pull && !context.rules.session_zone.empty();
}
// Whether the call has a name from other dialects, for which respell() substitutes ours.
bool is_function_synonym(const Expr& expr, const Catalog& catalog);
// Substitutes in the clauses of one SELECT. Columns and defined functions keep their meaning.
void respell(Query& query, const NameScope& names, const RelationContext& context);
ExprPtr respell(const ExprPtr& expr, const NameScope& names, const RelationContext& context);

// correlation.cc
// A subquery without the equalities of its WHERE that read the enclosing query.
struct Decorrelated {
  Query query;
  Exprs inner;  // inner[i] = outer[i]
  Exprs outer;
};
Decorrelated split_correlation(const Query& subquery, const std::function<bool(const ExprPtr&)>& is_outer);
// For LATERAL, after the sources with these aliases. Refuses any other use of them.
SqlResult<Decorrelated> decorrelate(const Query& subquery, const std::vector<std::string>& aliases);

}  // namespace highwater::sql
