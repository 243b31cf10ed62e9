// The joins and groups that give a subquery's result to each outer row, with the rules for NULL and for no rows.
#include <fmt/format.h>

#include <algorithm>

#include "sql/plan/subqueries.h"

namespace highwater::sql {
namespace {

ExprPtr truth_literal(bool value) { return make_literal(ExprKind::boolean_literal, value ? "true" : "false"); }
ExprPtr null_test(const ExprPtr& value) { return make_operator(ExprKind::is_null, {value}); }
ExprPtr not_null_test(const ExprPtr& value) { return make_operator(ExprKind::logical_not, {null_test(value)}); }

Exprs numbered_columns(const std::string& alias, std::string_view prefix, std::size_t count, Position at = {}) {
  Exprs names;
  while (names.size() < count) names.push_back(make_column(alias, fmt::format("{}{}", prefix, names.size() + 1), at));
  return names;
}

Exprs appended(Exprs first, const Exprs& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

// `column` has the result of the call, or NULL if there was no row.
ExprPtr or_empty_result(const Expr& call, const ExprPtr& column) {
  if (call.text != "COUNT" && call.text != "COUNT_DISTINCT") return column;
  return make_call("COALESCE", {column, make_literal(ExprKind::integer_literal, "0")}, call.position);
}

// A relation with at most one row for each value of `inner`.
struct Partner {
  RelationPtr rows;
  Exprs inner;  // inner[i] = outer[i]
  Exprs outer;
  std::size_t null_safe = 0;  // in this many first ones, NULL equals NULL
  Exprs values;
  JoinKind kind = JoinKind::left;
};

// Replaces `rows` by the join, and returns the columns that have the partner's values.
SqlResult<Exprs> join_partner(RelationPtr& rows, Partner partner, const std::string& alias, RelationContext context) {
  const RowKey* known_key = partner.rows->key_within(partner.inner);
  RowKey key{.is_stable = known_key != nullptr && known_key->is_stable};
  for (std::size_t i = 0; i < partner.null_safe; ++i) {
    HW_ASSIGN(const BoundExpr bound, context.bind(partner.inner[i], *partner.rows));
    for (ExprPtr* side : {&partner.inner[i], &partner.outer[i]}) {
      // Groups do not tell -0 from 0.
      if (bound.type().is(TypeKind::float64))
        *side = make_operator(ExprKind::arithmetic, {*side, make_literal(ExprKind::double_literal, "0E0")}, "+");
      *side = make_operator(ExprKind::make_array, {*side});
    }
  }
  const Exprs keys = numbered_columns(alias, "KEY", partner.inner.size());
  Exprs values = numbered_columns(alias, "VALUE", partner.values.size());
  Exprs terms;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    key.columns.push_back({keys[i]});
    terms.push_back(make_operator(ExprKind::comparison, {partner.outer[i], keys[i]}, "="));
  }
  HW_ASSIGN(const RelationPtr projected,
            project_relation(partner.rows, appended(partner.inner, partner.values), appended(keys, values), context));
  RelationNode right = *without_window(projected);
  right.keys = {key};
  context.allows_cross_join = true;
  // A row of a stream cannot look up a result that it is yet to cause.
  const Join join{.kind = partner.kind, .right = {.alias = "SUBQUERY", .is_lateral = partner.null_safe > 0}};
  HW_ASSIGN(const RelationPtr joined, join_relations(rows, share(std::move(right)), join, terms, context));
  RelationNode node = *joined;
  node.keys = rows->keys;
  for (RowKey& kept : node.keys) kept.is_stable = kept.is_stable && !node.changes;
  rows = share(std::move(node));
  return values;
}

class SubqueryJoin {
 public:
  SubqueryJoin(RelationPtr rows, const Expr& written, const KeyedSubquery& subquery, const std::string& alias,
               const RelationContext& context)
      : rows_(std::move(rows)),
        written_(written),
        subquery_(subquery),
        alias_(alias),
        context_(context),
        inner_context_(context),
        input_(subquery.bound.input) {
    inner_context_.needs_stream = false;
    const std::vector<ResultColumn>& columns = subquery.bound.analysis.columns;
    value_ = columns[0].expr;
    for (const ResultColumn& column : std::span(columns).last(subquery.outer.size())) keys_.push_back(column.expr);
  }

  SqlResult<Membership> build(MembershipUse use) {
    const bool is_exists = written_.kind == ExprKind::exists_query;
    if (!is_exists && subquery_.bound.analysis.columns.size() != keys_.size() + 1)
      return invalid("This subquery must select one column.", written_.position);
    HW_ASSIGN(const ExprPtr result, is_exists                             ? exists(use)
                                    : written_.kind == ExprKind::in_query ? any(use)
                                                                          : scalar());
    return Membership{rows_, result};
  }

 private:
  // Makes plain columns of the keys and the value, which may be aggregates or repeat each other.
  SqlResult<void> narrow() {
    const Exprs names = numbered_columns(alias_, "C", keys_.size() + 1, written_.position);
    HW_ASSIGN(input_, project_relation(input_, appended(keys_, {value_}), names, inner_context_));
    input_ = without_window(input_);
    keys_.assign(names.begin(), names.end() - 1);
    value_ = names.back();
    return {};
  }

  Partner partner(const Exprs& values) const {
    return {input_, keys_, subquery_.outer, subquery_.has_domain ? keys_.size() : 0, values};
  }

  SqlResult<Exprs> join(const Partner& other) {
    return join_partner(rows_, other, fmt::format("{}_{}", alias_, ++joins_), context_);
  }

  SqlResult<Exprs> join_aggregates(const Exprs& calls) {
    Partner groups = partner(calls);
    HW_ASSIGN(groups.rows, group_relation(input_, {.group_by = keys_}, nullptr, calls, inner_context_));
    return join(groups);
  }

  // Whether the subquery has a row, or with `wanted`, a row of that value.
  SqlResult<ExprPtr> find_row(const ExprPtr& wanted, MembershipUse use) {
    Partner match = partner({truth_literal(true)});
    if (use == MembershipUse::required) match.kind = JoinKind::inner;
    // With the value in its key, a group exists only while it has rows.
    HW_ASSIGN(match.rows, distinct_relation(input_, appended(keys_, {value_}), inner_context_));
    if (wanted) {
      match.inner.push_back(value_);
      match.outer.push_back(wanted);
    }
    HW_ASSIGN(const Exprs found, join(match));
    return not_null_test(found[0]);
  }

  SqlResult<ExprPtr> exists(MembershipUse use) {
    value_ = truth_literal(true);
    HW_TRY(narrow());
    return find_row(nullptr, use);
  }

  // The expression is computed after the join, so that it has a result for no rows, and fails only where it is used.
  SqlResult<ExprPtr> plain_aggregate() {
    const Exprs& calls = subquery_.bound.analysis.aggregates;
    HW_ASSIGN(const Exprs results, join(partner(calls)));
    Layout by_call;
    for (const ExprPtr& call : calls) by_call.add(call, Type());
    if (const Expr* column = by_call.missing_column(*value_))
      return invalid(fmt::format("Column {} must be inside an aggregate function.", quote_identifier(column->text)),
                     column->position);
    return rewrite(value_, [&](const ExprPtr& node) {
      const std::optional<Slot> slot = by_call.find(*node);
      return slot ? or_empty_result(*node, results[slot->index]) : nullptr;
    });
  }

  SqlResult<ExprPtr> scalar() {
    if (subquery_.is_plain_aggregate) return plain_aggregate();
    HW_TRY(narrow());
    if (input_->key_within(keys_) != nullptr && (input_->changes || context_.use == QueryUse::pull)) {
      HW_ASSIGN(const Exprs values, join(partner({value_})));
      return values[0];
    }
    const bool lacks_order = input_->row.type(keys_.size()).is_nested() ||
                             !bind_aggregate(*make_call("MIN", {value_}), context_.scope(input_->row));
    const ExprPtr one = lacks_order ? make_call("ARRAY_AGG", {value_, make_expr({.kind = ExprKind::make_struct})})
                                    : make_call("MIN", {value_});
    HW_ASSIGN(Exprs results, join_aggregates({one, make_call("COUNT", {})}));
    if (lacks_order)
      results[0] = make_operator(ExprKind::subscript, {results[0], make_literal(ExprKind::integer_literal, "1")});
    return make_expr({.kind = ExprKind::single_value, .args = results, .position = written_.position});
  }

  // Converts before the values are grouped, since different ones may become equal. Returns the tested value.
  SqlResult<ExprPtr> unify_operands() {
    const ExprPtr& tested = written_.args[0];
    HW_ASSIGN(const BoundExpr left, context_.bind(tested, *rows_));
    HW_ASSIGN(const BoundExpr right, context_.bind(value_, *input_));
    const std::optional<Type> type = common_type(left.type(), right.type());
    if (type && !right.type().has_form_of(*type)) {
      HW_ASSIGN(value_, cast_to(value_, *type));
    }
    return type && !left.type().has_form_of(*type) ? cast_to(tested, *type) : tested;
  }

  SqlResult<ExprPtr> compare_with_extremes(const ExprPtr& tested) {
    const std::string& op = written_.text;
    Exprs calls;
    if (op.contains('<')) calls.push_back(make_call("MAX", {value_}, written_.position));
    if (op.contains('>')) calls.push_back(make_call("MIN", {value_}, written_.position));
    HW_ASSIGN(Exprs tests, join_aggregates(calls));
    for (ExprPtr& test : tests) test = make_operator(ExprKind::comparison, {tested, test}, op);
    return tests.size() == 1 ? tests[0] : make_operator(ExprKind::logical_or, tests);
  }

  SqlResult<ExprPtr> any(MembershipUse use) {
    HW_ASSIGN(const ExprPtr tested, unify_operands());
    HW_TRY(narrow());
    HW_ASSIGN(input_, shared_relation(input_, inner_context_));
    HW_ASSIGN(ExprPtr is_found, written_.text.empty() ? find_row(tested, use) : compare_with_extremes(tested));
    if (use != MembershipUse::value) return is_found;
    const Exprs calls{make_call("COUNT", {}), make_call("COUNT", {value_})};
    HW_ASSIGN(const Exprs counts, join_aggregates(calls));
    const ExprPtr is_empty =
        make_operator(ExprKind::comparison,
                      {or_empty_result(*calls[0], counts[0]), make_literal(ExprKind::integer_literal, "0")}, "=");
    const ExprPtr is_unknown =
        make_operator(ExprKind::logical_or, {make_operator(ExprKind::comparison, counts, ">"), null_test(tested)});
    return make_operator(ExprKind::searched_case, {is_found, truth_literal(true), is_empty, truth_literal(false),
                                                   is_unknown, make_expr({}), truth_literal(false)});
  }

  RelationPtr rows_;
  const Expr& written_;
  const KeyedSubquery& subquery_;
  const std::string& alias_;
  const RelationContext& context_;
  RelationContext inner_context_;
  RelationPtr input_;
  Exprs keys_;  // these two read `input_`
  ExprPtr value_;
  int joins_ = 0;
};

}  // namespace

SqlResult<RelationPtr> shared_relation(const RelationPtr& input, const RelationContext& context) {
  const Exprs columns = input->row.expressions();
  HW_ASSIGN(const RelationPtr projected, project_relation(input, columns, columns, context));
  RelationNode node = *projected;
  node.operation = RelationNode::Project{columns, true};
  return share(std::move(node));
}

RelationPtr without_window(const RelationPtr& input) {
  RelationNode node = *input;
  node.window.reset();
  return share(std::move(node));
}

SqlResult<RelationPtr> add_empty_groups(const RelationPtr& groups, const RelationPtr& domain, const Exprs& calls,
                                        const RelationContext& context) {
  const Exprs keys = domain->row.expressions();
  RelationPtr rows = domain;
  HW_ASSIGN(Exprs results, join_partner(rows, {groups, keys, keys, keys.size(), calls}, "$GROUP", context));
  for (std::size_t i = 0; i < calls.size(); ++i) results[i] = or_empty_result(*calls[i], results[i]);
  return project_relation(rows, appended(keys, results), appended(keys, calls), context);
}

SqlResult<Membership> join_subquery(const RelationPtr& rows, const Expr& written, const KeyedSubquery& subquery,
                                    const std::string& alias, MembershipUse use, const RelationContext& context) {
  return SubqueryJoin(rows, written, subquery, alias, context).build(use);
}

}  // namespace highwater::sql
