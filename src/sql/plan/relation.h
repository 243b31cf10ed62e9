// A query as a tree of relational operators over resolved expressions. The binder builds the tree and checks types. A
// pull query evaluates it; for the others it is turned into steps over the used columns.
//
// The rows of a relation either only arrive, as in a stream, or change. A change carries the whole old and new row, so
// operators need no key; only the result of the query does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "sql/plan/layout.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

using Exprs = std::vector<ExprPtr>;

// Planning compares each expression of a key with each other.
inline constexpr std::size_t max_key_terms = 100;

// Each expression of a column determines the others of that column.
struct RowKey {
  KeyExpressions columns;
  bool is_unique = true;
  // The changes of one key come from one task, and both rows of a change have the same key.
  bool is_stable = true;
};

// The window that each row belongs to.
struct RowWindow {
  SourceWindow shape;
  Exprs starts;
  Exprs ends;
  std::optional<std::int64_t> lifetime;  // see window_lifetime(); none if old windows may change for ever

  bool is_bound(const Expr& expr) const { return contains_expr(starts, expr) || contains_expr(ends, expr); }
  KeyExpressions key() const;
};

// An expression over a row and a tried time, whose value moves in one direction as that time advances. Calendar
// arithmetic can set it back, but only where one of `jumps` changes, and it has made up for that after `slack`.
struct ClockProbe {
  ExprPtr value;
  Exprs jumps = {};        // each may rely on those before it not to change
  std::int64_t slack = 0;  // in milliseconds
};

struct RelationNode;
using RelationPtr = std::shared_ptr<const RelationNode>;

struct RelationNode {
  struct Read {
    AliasedSource from;
    bool ignores_time = false;  // see ReadStep
  };
  // What a SELECT without FROM reads. It has no columns.
  struct OneRow {};
  struct Filter {
    ExprPtr condition;
    std::string_view clause;
  };
  // One expression for each column of `row`. A null one stands for the record's timestamp.
  struct Project {
    Exprs columns;
    bool is_shared = false;  // see shared_relation()
  };
  struct Explode {
    Exprs calls;
  };
  // Sets the key of the records; none for PARTITION BY NULL.
  struct Rekey {
    Exprs key;
  };
  // Only in a pull query.
  struct Sort {
    std::vector<SortItem> order;
    std::optional<std::int64_t> limit;
    std::int64_t offset = 0;
  };
  struct Join {
    JoinKind kind = JoinKind::inner;
    std::optional<JoinWindow> within;
    bool is_lookup = false;  // of a stream in a table
    bool is_stable = false;  // that table's key
    Exprs left;              // left[i] = right[i]
    Exprs right;
    ExprPtr condition;  // the rest, or null
    std::optional<Expiry> expiry;
    std::optional<AnalyzedJoin> keyed;
    bool is_current = false;                    // FOR SYSTEM_TIME AS OF PROCTIME()
    std::optional<std::int64_t> time_distance;  // the condition keeps the timestamps of partners this close
  };
  struct Group {
    Exprs key;
    Exprs calls;
    std::optional<WindowClause> window;
    bool is_final = false;
    std::optional<Expiry> expiry;
    const Query* written = nullptr;  // the same for each use of a name that WITH defines; may be null
    bool drops_null_keys = false;
    std::optional<ClosingWindow> closing;
  };
  struct Rank {
    RowNumber order;
    std::int64_t limit = 1;
    bool keeps_first = false;
    std::optional<Expiry> expiry;
    bool ignores_ttl = false;  // nor does the join above it forget these rows
  };

  // Appends calls with OVER that have the same `window`.
  struct Over {
    Exprs calls;
    RowNumber window;
    std::optional<std::int64_t> limit;  // rows with a greater rank may be left out
    std::optional<Expiry> expiry;
  };
  // Appends the columns of window_columns().
  struct Windows {
    TableWindow window;
  };
  // All inputs have the columns of `row`.
  struct Union {};
  struct TimeFilter {
    ExprPtr condition;
    Exprs times;  // in milliseconds, one for each bound
    std::vector<ClockBound> bounds;
  };
  // Appends the current time, which is exact only as far as the probes can tell.
  struct Clock {
    std::vector<ClockProbe> probes;
  };
  // The row has some expressions over the input, and then a generated key.
  struct Identity {};

  // Only in a pull query. Runs inputs[1] for each row of inputs[0], and appends the values of its one column as an
  // ARRAY.
  struct Apply {
    Exprs arguments;  // over inputs[0]
    Exprs values;     // the ExprKind::outer_value of each argument
    std::optional<std::int64_t> limit;
    // Of LATERAL: inner or left. It then appends the columns of inputs[1], once for each row that meets the condition.
    std::optional<JoinKind> join = {};
    ExprPtr condition = {};  // may be null
  };
  // The rows of the last iteration of a Recursion.
  struct Iteration {
    std::shared_ptr<std::vector<std::vector<Value>>> rows;
  };
  // The rows of inputs[0], and then those of inputs[1] until it has none. All three have the columns of `row`.
  struct Recursion {
    Iteration last;
    bool is_distinct = false;
  };

  std::variant<OneRow, Read, Filter, Project, Explode, Rekey, Sort, Join, Group, Rank, Over, Windows, Union, TimeFilter,
               Clock, Identity, Apply, Iteration, Recursion>
      operation;
  std::vector<RelationPtr> inputs;
  Layout row;
  bool changes = false;
  std::vector<RowKey> keys;                 // the preferred one first
  std::optional<KeyExpressions> placement;  // rows that agree in these are in one task
  std::optional<RowWindow> window;

  bool is_placed_by(const Exprs& expressions) const;
  // The first unique key that the expressions determine, or null.
  const RowKey* key_within(const Exprs& expressions) const;
};

struct OuterReferenceCache;
struct RecursiveName;

struct RelationContext {
  const Catalog& catalog;
  const Properties& properties;
  QueryUse use;
  const Source* sink;  // only of a persistent query
  Rules rules;
  // The rows must not change, so an operator takes the form that only appends, if it has one.
  bool needs_stream = false;
  bool allows_cross_join = false;
  OuterReferenceCache* outer_references = nullptr;  // set by resolve_select()
  const OuterNames* enclosing = nullptr;            // in a subquery that runs for each row
  const RecursiveName* recursion = nullptr;         // the innermost one
  const Query* outermost = nullptr;                 // set by resolve_select()

  // Whether the result has the columns that PostgreSQL gives a view. See Source::shown.
  bool has_postgres_columns() const { return sink != nullptr && sink->is_view && sink->shown; }
  Scope scope(const Layout& row) const;
  // Also refuses functions such as RANDOM on rows that change, and a clock that clock_relation() has not replaced.
  SqlResult<BoundExpr> bind(const ExprPtr& expr, const RelationNode& input) const;
};

struct ResultKey {
  Exprs columns;  // none under ksqlDB's rules, where the records have the key already
  bool has_window = false;
  bool is_stable = true;
};

// A SELECT before its projection: the expressions of `analysis.columns` read the rows of `input`.
struct BoundQuery {
  RelationPtr input;
  Analysis analysis;
  Rules rules;
  ResultKey key;
  std::vector<std::string> selected = {};  // see Plan
};

SqlResult<BoundQuery> bind_query(const Query& query, const Catalog& catalog, const Properties& properties,
                                 QueryUse use);
// The parts of bind_query().
SqlResult<BoundQuery> resolve_select(const Query& query, const RelationContext& context);
SqlResult<void> choose_result_key(BoundQuery& bound, const RelationContext& context);

// All steps of a query outside ksqlDB's dialect.
SqlResult<void> add_result_steps(const BoundQuery& bound, const RelationContext& context, Plan& plan);
// Appends the steps that compute all columns of the relation.
SqlResult<void> add_relational_steps(const RelationNode& relation, const RelationContext& context, Plan& plan);
// The same, followed by those that leave one row for each value of the first `key_width` columns.
SqlResult<void> add_keyed_steps(const RelationNode& relation, std::size_t key_width, const RelationContext& context,
                                Plan& plan);

// The constructors of nodes, which derive keys, placement and window. See also standard_relations.h.
// For an operator that passes on the rows of its input.
RelationNode above(const RelationPtr& input, decltype(RelationNode::operation) operation);
RelationPtr share(RelationNode node);
RelationPtr read_relation(const AliasedSource& from);
SqlResult<RelationPtr> filter_relation(RelationPtr input, const Exprs& terms, std::string_view clause,
                                       const RelationContext& context);
SqlResult<RelationPtr> project_relation(const RelationPtr& input, const Exprs& columns, const Exprs& names,
                                        const RelationContext& context);
SqlResult<RelationPtr> explode_relation(const RelationPtr& input, const Exprs& calls, const RelationContext& context);
// With a WINDOW clause, the bounds become columns of `query.from.alias`.
SqlResult<RelationPtr> group_relation(const RelationPtr& input, const Query& query, const Query* written,
                                      const Exprs& calls, const RelationContext& context);
SqlResult<RelationPtr> rank_relation(const RelationPtr& input, const ExprPtr& call, std::int64_t limit,
                                     const RelationContext& context);
// `join.right.as_of` is resolved.
SqlResult<RelationPtr> join_relations(RelationPtr left, RelationPtr right, const Join& join, const Exprs& terms,
                                      const RelationContext& context);

// For EXPLAIN.
std::string tree_text(const RelationNode& node, std::size_t depth = 0);
// The first call whose result may differ for the same row, or null.
const Expr* varying_call(const Expr& expr, const RelationNode& input, const Catalog& catalog);
SqlResult<void> check_sortable(const RowNumber& window, const RelationNode& input, const RelationContext& context);
// The row of one branch of a union, with the captured types that hold for all branches.
Layout with_union_types(const Layout& branch, const RelationNode& all);
// Keys match by their bytes, but 1.0 equals 1 in a jsonb, and '1 day' equals '24 hours'. Returns an expression whose
// bytes are the same for equal values: mostly `expr` itself, also if it cannot be bound.
ExprPtr equality_key(const ExprPtr& expr, const RelationNode& input, const RelationContext& context);
ExprPtr collated(const ExprPtr& expr, const std::string& collation);
SqlResult<void> check_key_terms(const Exprs& terms, std::string_view clause);
// Whether each column of the key is among the expressions.
bool determines(const Exprs& expressions, const KeyExpressions& key);
// If state under this key belongs to one window, when it may be dropped.
std::optional<Expiry> expiry_of(const Exprs& key, const std::optional<RowWindow>& window);
// The operands of nested ANDs, and the inverse. No terms stand for null.
Exprs and_terms(const ExprPtr& condition);
ExprPtr conjunction(std::span<const ExprPtr> terms);
struct Comparison {
  std::string_view op;  // = < <= > or >=; empty for any other term, which is `left`
  ExprPtr left;
  ExprPtr right;
};
// BETWEEN gives two.
std::vector<Comparison> comparisons_in(const Exprs& terms);
SqlResult<ExprPtr> cast_to(const ExprPtr& expr, const Type& type);

}  // namespace highwater::sql
