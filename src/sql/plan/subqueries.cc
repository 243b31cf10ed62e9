#include "sql/plan/subqueries.h"

#include <fmt/format.h>

#include <algorithm>

#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

// A subquery can tell equal values of these types apart, such as 1.0 and 1, or one day and 24 hours. So it
// runs once for each text. Returns the name of the type, or nothing for other types.
std::optional<TypeName> type_passed_as_text(const Type& type, const ExpressionRules& rules) {
  if (!rules.is_postgres) return std::nullopt;
  if (rules.orders_arrays() && is_plain_array(type))
    return type_passed_as_text(type.element(), rules).transform([](const TypeName& element) {
      return TypeName{.name = "[]", .arguments = {element}};
    });
  if (rules.keeps_scales() && has_varying_scale(type))
    return TypeName{.name = "NUMERIC", .parameters = {type.precision(), type.scale()}};
  if (is_json_text(type) || (is_citext(type) && !rules.has_utf16_order))
    return TypeName{.name = std::string(captured_type_name(type))};
  return is_calendar_interval(type) ? std::optional(TypeName{.name = "INTERVAL"}) : std::nullopt;
}

// A walk of the tree visits a shared node once for each reader.
constexpr std::size_t max_walked_nodes = 10'000;

std::size_t count_walked_nodes(const RelationNode& node) {
  std::size_t count = 1;
  for (const RelationPtr& input : node.inputs) count += count_walked_nodes(*input);
  return count;
}

ExprPtr innermost_subquery(const Exprs& expressions) {
  const Exprs found = find_all(expressions, [](const Expr& expr) { return expr.query != nullptr; });
  const ExprPtr inner = found.empty() ? nullptr : innermost_subquery(found[0]->args);
  return inner || found.empty() ? inner : found[0];
}

MembershipUse use_in_condition(const ExprPtr& test, const ExprPtr& term) {
  if (test == term) return MembershipUse::required;
  const Exprs operands = find_all(
      {term}, [](const Expr& it) { return it.kind != ExprKind::logical_and && it.kind != ExprKind::logical_or; });
  return std::ranges::count(operands, test) > 0 ? MembershipUse::truth : MembershipUse::value;
}

bool aggregates_all_rows(const Query& query) {
  return query.group_by.empty() && !calls_in(own_expressions(query), FunctionKind::aggregate).empty();
}

bool selects_plain_aggregate(const Query& query) {
  const ExprPtr& value = query.select[0].expr;
  return value && aggregates_all_rows(query) && !query.having && !query.window && !query.is_distinct &&
         query.order_by.empty() && !query.limit && !query.offset && query.union_all.empty() &&
         !contains_subquery(value) && find_all({value}, is_over).empty() &&
         calls_in({value}, FunctionKind::table).empty();
}

// A LIMIT that is kept up to date needs an order. Where none is written, any will do.
void settle_limit(Query& query, ExprKind kind) {
  if (query.offset.value_or(0) > 0 || query.limit.value_or(0) == 0) return;
  if (kind == ExprKind::exists_query) {
    query.limit.reset();
  } else if (query.order_by.empty()) {
    query.order_by = {
        {query.distinct_on.empty() ? make_literal(ExprKind::integer_literal, "1") : query.distinct_on[0]}};
  }
}

SqlResult<ExprPtr> resolve_outer(const ExprPtr& expr, const NameScope& names, const RelationNode& rows,
                                 const RelationContext& context) {
  HW_ASSIGN(ExprPtr resolved, names.resolve(respell(expr, names, context), "The subquery's"));
  const Expr* column = rows.row.missing_column(*resolved);
  if (column == nullptr) return resolved;
  return invalid(
      fmt::format("The subquery reads column {}, which must be in GROUP BY.", quote_identifier(column->text)),
      expr->position);
}

}  // namespace

OuterNames apply_arguments(RelationNode::Apply& apply, const NameScope& names, const RelationNode& rows,
                           const RelationContext& context) {
  return [&](const Expr& column) -> ExprPtr {
    const ExprPtr argument = resolve_outer(make_expr(column), names, rows, context).value_or(nullptr);
    const BoundExpr bound = argument ? context.bind(argument, rows).value_or(BoundExpr()) : BoundExpr();
    if (!bound) return nullptr;
    for (std::size_t i = 0; i < apply.arguments.size(); ++i)
      if (same_expr(*apply.arguments[i], *argument)) return apply.values[i];
    apply.arguments.push_back(argument);
    return apply.values.emplace_back(make_expr({.kind = ExprKind::outer_value,
                                                .text = std::to_string(apply.arguments.size()),
                                                .position = column.position,
                                                .outer = std::make_shared<OuterValue>(bound.type())}));
  };
}

bool contains_subquery(const ExprPtr& expr) { return innermost_subquery({expr}) != nullptr; }

void SubqueryPlanner::start_clause() {
  domain_source_.reset();
  values_.clear();
}

SqlResult<void> SubqueryPlanner::filter(const Exprs& terms, std::string_view clause) {
  start_clause();
  Exprs plain, tested;
  for (const ExprPtr& term : terms) (contains_subquery(term) ? tested : plain).push_back(term);
  HW_ASSIGN(rows_, filter_relation(rows_, plain, clause, context_));
  for (const ExprPtr& term : tested) {
    HW_ASSIGN(const ExprPtr condition, replace_subqueries(term, clause));
    HW_ASSIGN(rows_, filter_relation(rows_, {condition}, clause, context_));
  }
  start_clause();
  return {};
}

SqlResult<ExprPtr> SubqueryPlanner::value(const ExprPtr& expr) {
  if (!contains_subquery(expr)) return expr;
  ExprPtr& known = values_[to_sql(*expr)];
  if (known) return known;
  const RelationPtr rows = rows_;
  const RelationPtr domain_source = domain_source_;
  SqlResult<ExprPtr> replaced = replace_subqueries(expr, {});
  if (replaced) return known = *replaced;
  rows_ = rows;
  domain_source_ = domain_source;
  return replaced;
}

// `clause` is empty unless the expression is a condition.
SqlResult<ExprPtr> SubqueryPlanner::replace_subqueries(ExprPtr expr, std::string_view clause) {
  while (const ExprPtr written = innermost_subquery({expr})) {
    const MembershipUse use = clause.empty() ? MembershipUse::value : use_in_condition(written, expr);
    Expr test = *written;
    if (values_follow_clock(*rows_, context_)) {
      HW_ASSIGN(rows_, clock_relation(rows_, test.args, context_));
    }
    HW_ASSIGN(const Membership joined, join(test, use, clause));
    rows_ = joined.rows;
    expr = rewrite(expr, [&](const ExprPtr& node) { return node == written ? joined.result : nullptr; });
    // A test repeats its operand, which may be another test.
    std::size_t terms = 0;
    find_all({joined.result}, [&](const Expr&) { return ++terms > max_expanded_terms; });
    if (terms > max_expanded_terms || count_walked_nodes(*rows_) > max_walked_nodes)
      return invalid("The subqueries are too complex. Create a view for a part of them.", written->position);
  }
  return expr;
}

SqlResult<Membership> SubqueryPlanner::join(const Expr& written, MembershipUse use, std::string_view clause) {
  if (written.kind == ExprKind::scalar_query && !written.text.empty()) {
    if (is_postgres_pull(context_)) return apply(written);
    return unsupported("ARRAY(SELECT ...) needs a pull query over PostgreSQL's protocol. Use ARRAY_AGG.",
                       written.position);
  }
  const RelationPtr rows = rows_;
  const RelationPtr domain_source = domain_source_;
  SqlResult<Membership> joined = decorrelate(written, use, clause);
  if (joined || (!is_postgres_pull(context_) && !is_unknown_name(joined.error()))) return joined;
  rows_ = rows;
  domain_source_ = domain_source;
  if (is_postgres_pull(context_)) return apply(written);
  if (!apply(written)) return joined;
  return unsupported(
      "Only a pull query over PostgreSQL's protocol can read the outer row in a subquery's FROM or in a branch of its "
      "union. Move the condition to the WHERE around them.",
      joined.error().position);
}

SqlResult<Membership> SubqueryPlanner::apply(const Expr& written) {
  RelationNode::Apply operation;
  const OuterNames enclosing = apply_arguments(operation, names_, *rows_, context_);
  RelationContext inner = context_;
  inner.enclosing = &enclosing;
  HW_ASSIGN(const BoundQuery bound, resolve_subquery(*written.query, inner, {}));
  const bool is_exists = written.kind == ExprKind::exists_query;
  const bool is_value = written.kind == ExprKind::scalar_query && written.text.empty();
  if (!is_exists && bound.analysis.columns.size() != 1)
    return invalid("This subquery must select one column.", written.position);
  if (is_exists || is_value) operation.limit = is_exists ? 1 : 2;
  const ExprPtr selected = is_exists ? make_literal(ExprKind::boolean_literal, "true") : bound.analysis.columns[0].expr;
  const ExprPtr all = make_column(fmt::format("$SUB{}", ++count_), "ROWS", written.position);
  HW_ASSIGN(const RelationPtr values, project_relation(bound.input, {selected}, {all}, context_));
  RelationNode node = above(rows_, std::move(operation));
  node.inputs.push_back(values);
  node.row.add(all, Type::array(values->row.type(0)));

  const ExprPtr one = make_literal(ExprKind::integer_literal, "1");
  const ExprPtr count = make_call("ARRAY_LENGTH", {all});
  ExprPtr result = all;
  if (is_exists) result = make_operator(ExprKind::comparison, {count, one}, "=");
  if (is_value) result = make_operator(ExprKind::single_value, {make_operator(ExprKind::subscript, {all, one}), count});
  if (written.kind == ExprKind::in_query)
    result = make_any(written.text.empty() ? "=" : written.text, written.args[0], all);
  return Membership{share(std::move(node)), result};
}

SqlResult<Membership> SubqueryPlanner::decorrelate(const Expr& written, MembershipUse use, std::string_view clause) {
  const bool is_filtering_in = written.kind == ExprKind::in_query && written.text.empty() && clause == "WHERE" &&
                               (context_.use == QueryUse::pull || !columns_in(written.args).empty());
  RelationContext inner = context_;
  inner.needs_stream = inner.allows_cross_join = false;
  HW_ASSIGN(const OuterReferences* references,
            find_outer_references(*written.query, is_filtering_in ? context_ : inner));
  Exprs outer_columns;  // the subquery reports the others as unknown
  for (const Exprs* columns : {&references->own, &references->nested}) {
    for (const ExprPtr& column : *columns) {
      if (names_.covers(*respell(column, names_, context_)) && !contains_expr(outer_columns, *column))
        outer_columns.push_back(column);
      HW_TRY(check_key_terms(outer_columns, "A correlated subquery"));
    }
  }
  if (is_filtering_in && outer_columns.empty()) {
    HW_ASSIGN(const BoundQuery values, resolve_subquery(*written.query, context_, {}));
    // Its join cannot compare a DOUBLE with another type.
    const auto is_double = [&](const ExprPtr& expr, const RelationNode& input) {
      const SqlResult<BoundExpr> bound = context_.bind(expr, input);
      return bound && bound->type().is(TypeKind::float64);
    };
    if (columns_in(written.args).empty() ||
        is_double(written.args[0], *rows_) == is_double(values.analysis.columns[0].expr, *values.input))
      return test_membership(rows_, written.args[0], values, fmt::format("$IN{}", ++count_), use, context_);
    return join_subquery(rows_, written, {values}, fmt::format("$SUB{}", ++count_), use, context_);
  }
  HW_ASSIGN(const KeyedSubquery subquery, resolve(written.kind, *references, outer_columns, inner));
  return join_subquery(rows_, written, subquery, fmt::format("$SUB{}", ++count_), use, context_);
}

SqlResult<RelationPtr> SubqueryPlanner::domain_of(const Exprs& columns, const RelationContext& context) {
  if (context_.needs_stream && !rows_->changes) {
    return invalid(
        "In a stream, a subquery can read the outer row only in equality conditions of its WHERE clause. Create a "
        "materialized view.",
        columns[0]->position);
  }
  if (!domain_source_) {
    HW_ASSIGN(rows_, shared_relation(rows_, context));
    domain_source_ = rows_;
  }
  Exprs names;
  for (const ExprPtr& column : columns)
    names.push_back(make_column("$OUTER", fmt::format("$C{}", names.size() + 1), column->position));
  HW_ASSIGN(RelationPtr domain, project_relation(domain_source_, columns, names, context));
  HW_ASSIGN(domain, distinct_relation(without_window(domain), names, context));
  return shared_relation(domain, context);
}

SqlResult<KeyedSubquery> SubqueryPlanner::resolve(ExprKind kind, const OuterReferences& references,
                                                  const Exprs& outer_columns, RelationContext context) {
  const Query& query = references.query;
  const auto is_outer = [&](const ExprPtr& column) { return contains_expr(outer_columns, *column); };
  if (!outer_columns.empty() && !query.union_all.empty())
    return unsupported(
        "A subquery with UNION ALL cannot read the outer row. Move the UNION ALL into the subquery's FROM clause.",
        outer_columns[0]->position);
  for (const ExprPtr& call : calls_in(own_expressions(query), FunctionKind::aggregate)) {
    // By the standard, it would aggregate the outer rows.
    if (const Exprs columns = columns_in({call}); !columns.empty() && std::ranges::all_of(columns, is_outer))
      return invalid("An aggregate in a subquery cannot refer only to columns of the outer query.", call->position);
  }
  KeyedSubquery result{.is_plain_aggregate = kind == ExprKind::scalar_query && selects_plain_aggregate(query)};
  Decorrelated split = split_correlation(query, is_outer);
  const auto is_no_key = [](const ExprPtr& side) { return contains_subquery(side) || columns_in({side}).empty(); };
  result.has_domain = std::ranges::any_of(columns_in(own_expressions(split.query)), is_outer) ||
                      std::ranges::any_of(references.nested, is_outer) || std::ranges::any_of(split.inner, is_no_key) ||
                      std::ranges::any_of(split.outer, is_no_key) ||
                      (!split.outer.empty() && aggregates_all_rows(query) && !result.is_plain_aggregate);
  if (result.has_domain) split = {.query = query, .outer = outer_columns};
  for (const ExprPtr& expr : split.outer) {
    HW_ASSIGN(result.outer.emplace_back(), resolve_outer(expr, names_, *rows_, context_));
  }
  Enclosing enclosing{.correlated = split.inner, .is_expression = true};
  if (result.has_domain) {
    result.is_plain_aggregate = false;
    std::vector<std::optional<TypeName>> types;
    std::vector<std::string> collations;  // under which equal text may differ
    for (ExprPtr& column : result.outer) {
      HW_ASSIGN(const BoundExpr bound, context_.bind(column, *rows_));
      if (types.emplace_back(type_passed_as_text(bound.type(), context_.rules.expressions)))
        column = cast_by_name(column, "TEXT");
      const std::string& collation = scalar_of(bound.type()).collation().name;
      if (!collations.emplace_back(has_text(bound.type()) && ignores_spelling(collation) ? collation : "").empty())
        column = collated(column, usual_collation);
    }
    HW_ASSIGN(enclosing.domain, domain_of(result.outer, context));
    enclosing.correlated = enclosing.domain->row.expressions();
    enclosing.correlated.resize(result.outer.size());  // the keys of equal values may follow
    enclosing.domain_values = enclosing.correlated;
    for (std::size_t i = 0; i < types.size(); ++i)
      if (const std::optional<TypeName>& type = types[i])
        enclosing.domain_values[i] = make_expr({.kind = ExprKind::cast,
                                                .args = {enclosing.correlated[i]},
                                                .type = std::make_shared<TypeName>(*type),
                                                .position = enclosing.correlated[i]->position});
    for (std::size_t i = 0; i < collations.size(); ++i)
      if (!collations[i].empty()) enclosing.domain_values[i] = collated(enclosing.domain_values[i], collations[i]);
    enclosing.domain_names = outer_columns;
    context.allows_cross_join = true;
  }
  enclosing.computes_value = result.is_plain_aggregate;
  if (context.use != QueryUse::pull || !result.outer.empty()) settle_limit(split.query, kind);
  HW_ASSIGN(result.bound, resolve_subquery(split.query, context, enclosing));
  return result;
}

}  // namespace highwater::sql
