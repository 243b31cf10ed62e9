// FROM and WHERE of one SELECT: reads its sources and subqueries, declares their names, and joins and filters them.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sql/plan/subqueries.h"

namespace highwater::sql {

// Of the hidden column for Enclosing::correlated[index].
std::string correlated_name(std::size_t index);
bool writes_stream(const RelationContext& context);

class FromClause {
 public:
  struct Input {
    std::string alias;
    RelationPtr relation;  // null for UNNEST
    std::vector<std::string> star;
    Exprs correlation;                              // equalities with earlier inputs, unresolved
    std::optional<RelationNode::Apply> apply = {};  // of a LATERAL subquery that runs for each row before it
    SourcePtr spelled = {};                         // the source, if the result has its spelling of names

    std::string spelling(const std::string& column) const { return spelled ? spelled->spelling(column) : column; }
  };

  // The one column that USING makes of those with its name.
  struct Merged {
    std::string name;
    ExprPtr value;
    Exprs columns;
  };

  // All arguments outlive it. `outer` is null for the outermost SELECT.
  FromClause(Query& query, const RelationContext& context, const Enclosing* outer, NameScope& names,
             RelationPtr& result, SubqueryPlanner& subqueries)
      : query_(query), context_(context), outer_(outer), names_(names), result_(result), subqueries_(subqueries) {}

  // Fills `names`.
  SqlResult<void> add_inputs();
  // Then sets `result`, and resolves the query's WHERE.
  SqlResult<void> join() { return context_.rules.keeps_record_keys ? join_records() : join_inputs(); }
  SqlResult<ExprPtr> resolve_scalar(const ExprPtr& expr, std::string_view clause) const;

  std::span<const Input> inputs() const { return inputs_; }
  // In the order of a star.
  std::span<const Merged> merged() const { return merged_; }
  bool is_merged(const Expr& column) const;
  // The name of a resolved column in the result.
  std::string spelling(const Expr& column) const;
  // The column that a join has added for its key, or null.
  const ExprPtr& synthetic_key() const { return synthetic_key_; }

 private:
  bool is_pull() const { return context_.use == QueryUse::pull; }

  UpperBounds upper_bounds(const std::string& alias) const;
  SqlResult<Input> read_source(const Relation& relation) const;
  SqlResult<Input> read_subquery(const Relation& relation, RelationContext context) const;
  SqlResult<Input> read_lateral(const Relation& relation) const;
  RelationPtr earlier_columns() const;
  std::vector<std::string> aliases() const;
  SqlResult<Input> read(const Relation& relation) const;
  SqlResult<void> add_input(Relation& relation);
  SqlResult<void> merge_columns(std::size_t index);
  std::size_t last_input_of(const ExprPtr& term) const;
  SqlResult<void> join_records();
  bool moves_into_join(const ExprPtr& term) const;
  SqlResult<RelationPtr> join_condition_subqueries(RelationPtr right, const Join& join, Exprs& terms);
  SqlResult<ExprPtr> join_condition_subquery(const ExprPtr& subquery, RelationPtr& right);
  SqlResult<RelationPtr> apply_relation(const RelationPtr& right, const Join& join, RelationNode::Apply apply,
                                        const Exprs& terms) const;
  SqlResult<void> join_input(std::size_t index, const Exprs& moved);
  void add_domain();
  SqlResult<void> order_joins();
  SqlResult<void> join_inputs();
  SqlResult<void> add_synthetic_key(const ExprPtr& compared);

  Query& query_;
  const RelationContext& context_;
  const Enclosing* outer_;
  NameScope& names_;
  RelationPtr& result_;
  SubqueryPlanner& subqueries_;
  std::vector<Input> inputs_;
  std::vector<Merged> merged_;
  ExprPtr synthetic_key_;
};

}  // namespace highwater::sql
