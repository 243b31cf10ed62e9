// Subqueries in expressions become joins in which each outer row has at most one partner.
//
// A subquery that reads the outer row only in equalities of its WHERE is computed for each value of their inner sides.
// Any other gets a further input, its domain: the distinct values of the outer columns that it reads. See Neumann and
// Kemper, "Unnesting Arbitrary Queries" (2015). What neither can do, a pull query of PostgreSQL's clients runs for each
// outer row.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "sql/plan/standard_relations.h"

namespace highwater::sql {

// By column: the greatest value that the query around a subquery accepts.
using UpperBounds = std::map<std::string, std::int64_t>;

// What the enclosing query tells a subquery.
struct Enclosing {
  UpperBounds bounds;
  Exprs correlated;             // hidden last columns, within whose values LIMIT applies
  bool is_shared = false;       // each use of this Query is planned alike
  bool is_expression = false;   // then groups and OVER also apply within those values
  RelationPtr domain;           // has the columns `correlated`; may be null
  Exprs domain_names;           // what the subquery calls them
  Exprs domain_values;          // their values, as expressions over those columns
  bool is_branch = false;       // of a union, which gives a NULL its type
  bool computes_value = false;  // it takes only the aggregates, and computes the selected expression itself
};

// The columns that none of a subquery's own sources has.
struct OuterReferences {
  Query query;  // after respell()
  Exprs own;
  Exprs nested;  // in its subqueries
};

// Without it, each level of nesting would double the time of planning.
struct OuterReferenceCache {
  std::map<const Query*, OuterReferences> by_query;
};

// resolve_select.cc
SqlResult<BoundQuery> resolve_subquery(const Query& query, const RelationContext& context, const Enclosing& outer);
SqlResult<const OuterReferences*> find_outer_references(const Query& query, const RelationContext& context);

// relation_subqueries.cc
// The same rows, computed once for all their readers. The leftmost reader must use all columns that the others do.
SqlResult<RelationPtr> shared_relation(const RelationPtr& input, const RelationContext& context);
// Window bounds become ordinary columns, which a join does not compare unless it is told to.
RelationPtr without_window(const RelationPtr& input);
// Gives each value of the domain a row in `groups`, which are grouped by it: an aggregate of no rows has a result.
SqlResult<RelationPtr> add_empty_groups(const RelationPtr& groups, const RelationPtr& domain, const Exprs& calls,
                                        const RelationContext& context);

// A subquery whose last columns are to be compared with `outer`.
struct KeyedSubquery {
  BoundQuery bound;
  Exprs outer;
  bool has_domain = false;          // then NULL equals NULL
  bool is_plain_aggregate = false;  // it selects an expression over aggregates, and lacks the rows of empty groups
};

// `written` is the EXISTS, IN, ANY or scalar subquery. The added columns have qualifiers that begin with `alias`.
SqlResult<Membership> join_subquery(const RelationPtr& rows, const Expr& written, const KeyedSubquery& subquery,
                                    const std::string& alias, MembershipUse use, const RelationContext& context);

// subqueries.cc
bool contains_subquery(const ExprPtr& expr);

// Whether a name was not found, which may be that of an enclosing query.
inline bool is_unknown_name(const Error& error) {
  return error.cause == ErrorCause::unknown_source || error.cause == ErrorCause::unknown_column;
}
// For a subquery that runs for each of the rows. Each column of theirs that it reads becomes an argument of `apply`.
// The result refers to all arguments.
OuterNames apply_arguments(RelationNode::Apply& apply, const NameScope& names, const RelationNode& rows,
                           const RelationContext& context);

// Joins the subqueries of one SELECT to its rows, which it replaces.
class SubqueryPlanner {
 public:
  SubqueryPlanner(RelationPtr& rows, const NameScope& names, const RelationContext& context)
      : rows_(rows), names_(names), context_(context) {
    context_.enclosing = nullptr;  // in a joined subquery, it would hide the names of this query
  }

  // The terms and expressions are resolved.
  SqlResult<void> filter(const Exprs& terms, std::string_view clause);
  // Returns the expression over the new rows. After the rows have been grouped, filter() must come first. A
  // failure leaves the rows as they were.
  SqlResult<ExprPtr> value(const ExprPtr& expr);

 private:
  void start_clause();
  SqlResult<ExprPtr> replace_subqueries(ExprPtr expr, std::string_view clause);
  SqlResult<Membership> join(const Expr& written, MembershipUse use, std::string_view clause);
  SqlResult<Membership> decorrelate(const Expr& written, MembershipUse use, std::string_view clause);
  SqlResult<Membership> apply(const Expr& written);
  SqlResult<RelationPtr> domain_of(const Exprs& columns, const RelationContext& context);
  SqlResult<KeyedSubquery> resolve(ExprKind kind, const OuterReferences& references, const Exprs& outer_columns,
                                   RelationContext context);

  RelationPtr& rows_;
  const NameScope& names_;
  RelationContext context_;
  RelationPtr domain_source_;              // an input of `rows_`, or null
  std::map<std::string, ExprPtr> values_;  // by their text
  std::size_t count_ = 0;
};

}  // namespace highwater::sql
