#include "sql/plan/from_clause.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "sql/catalog/keyless.h"
#include "sql/plan/join_order.h"
#include "sql/plan/json_spellings.h"
#include "sql/plan/ksql_rules.h"
#include "sql/plan/subquery_order.h"
#include "sql/syntax/rows.h"
#include "sql/syntax/set_operations.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

void add_upper_bound(const Expr& term, const std::string& alias, UpperBounds& bounds) {
  const auto add = [&](const ExprPtr& column, const ExprPtr& limit, bool is_exclusive) {
    if (column->kind != ExprKind::column || limit->kind != ExprKind::integer_literal) return;
    if (!column->qualifier.empty() && column->qualifier != alias) return;
    const std::int64_t written = whole_number<std::int64_t>(limit->text).value_or(0);
    const std::int64_t value = written <= 1 ? 1 : written - (is_exclusive ? 1 : 0);
    std::int64_t& bound = bounds.try_emplace(column->text, value).first->second;
    bound = std::min(bound, value);
  };
  if (term.kind == ExprKind::between) add(term.args[0], term.args[2], false);
  if (term.kind != ExprKind::comparison) return;
  if (term.text == "=" || term.text == "<" || term.text == "<=") add(term.args[0], term.args[1], term.text == "<");
  if (term.text == "=" || term.text == ">" || term.text == ">=") add(term.args[1], term.args[0], term.text == ">");
}

// Whether GROUP BY needs its input as a stream.
bool closes_windows(const Query& query) {
  const auto is_session = [](const ExprPtr& key) { return is_group_window(*key) && key->text == "SESSION"; };
  return query.window || query.emit == Emit::final || std::ranges::any_of(query.group_by, is_session);
}

SqlResult<void> rename_columns(std::span<ResultColumn> columns, const Relation& relation) {
  const std::vector<std::string>& names = relation.column_names;
  if (relation.alias == row_subquery_alias && names.size() != columns.size())
    return invalid(fmt::format("The subquery of IN must select {} columns.", names.size()), relation.position);
  if (names.size() > columns.size())
    return invalid(
        fmt::format("The subquery has {} columns, but {} column names are specified.", columns.size(), names.size()),
        relation.position);
  for (std::size_t i = 0; i < names.size(); ++i) columns[i].name = names[i];
  for (const std::string& name : names) {
    if (is_system_column(name)) return reserved_name(name, relation.position);
    if (std::ranges::count(columns, name, &ResultColumn::name) > 1)
      return invalid(fmt::format("The subquery has two columns named {}.", quote_identifier(name)), relation.position);
  }
  return {};
}

bool keeps_right_rows(const Join& join) { return join.kind >= JoinKind::right; }

// In PostgreSQL, JOIN binds more tightly than a comma. Here both are taken from left to right.
SqlResult<void> check_joins_after_comma(const Query& query) {
  bool follows_comma = false;
  for (const Join& join : query.joins) {
    if (follows_comma && (keeps_right_rows(join) || !join.using_columns.empty()))
      return unsupported(
          "RIGHT JOIN, FULL JOIN and USING cannot follow a comma or CROSS JOIN. Put one part into a subquery.",
          join.right.position);
    follows_comma |= !join.condition && join.using_columns.empty() && !join.right.unnest && !join.right.is_lateral;
  }
  return {};
}

}  // namespace

std::string correlated_name(std::size_t index) { return fmt::format("${}", index + 1); }

bool writes_stream(const RelationContext& context) {
  return context.sink != nullptr && context.sink->kind == SourceKind::stream;
}

SqlResult<void> FromClause::add_inputs() {
  if (context_.rules.expressions.is_postgres) HW_TRY(check_joins_after_comma(query_));
  HW_TRY(add_input(query_.from));
  complete_set_operation(query_, inputs_[0].star);
  for (Join& join : query_.joins) HW_TRY(add_input(join.right));
  for (std::size_t i = 1; i < inputs_.size(); ++i) HW_TRY(merge_columns(i));
  for (const Merged& merged : merged_) names_.add_outer(*make_column("", merged.name), merged.value);
  if (context_.rules.aggregates_in_order()) order_aggregates_as_subquery(query_, context_.catalog);
  if (context_.rules.expressions.is_postgres) add_row_names(query_, inputs_, names_);
  respell(query_, names_, context_);
  return {};
}

// Turns the USING of the join that adds this input into its condition.
SqlResult<void> FromClause::merge_columns(std::size_t index) {
  Join& join = query_.joins[index - 1];
  const Position at = join.right.position;
  if (join.using_columns.empty()) return {};
  if (context_.rules.keeps_record_keys)
    return unsupported("ksqlDB's dialect has no JOIN ... USING. Write ON a.x = b.x, or create a materialized view.",
                       at);
  if (join.using_columns.size() > max_key_terms)
    return invalid(fmt::format("USING takes at most {} columns.", max_key_terms), at);
  Exprs terms;
  for (const std::string& name : std::exchange(join.using_columns, {})) {
    const auto column_of = [&](const Input& input) {
      return respell(make_column(input.alias, name, at), names_, context_);
    };
    const auto has_column = [&](const Input& input) {
      return std::ranges::count(input.star, column_of(input)->text) > 0;
    };
    const auto earlier = std::ranges::find(merged_, name, &Merged::name);
    const std::span<const Input> before = std::span(inputs_).first(index);
    const auto owners = std::ranges::count_if(before, has_column);
    if (!has_column(inputs_[index]) || owners != (earlier == merged_.end() ? 1 : std::ssize(earlier->columns)))
      return invalid(ErrorCause::unknown_column,
                     fmt::format("Each side of the join must have exactly one column {}.", quote_identifier(name)), at);
    Merged merged{name, column_of(*std::ranges::find_if(before, has_column))};
    merged.columns = {merged.value};
    if (earlier != merged_.end()) {
      merged = *earlier;
      merged_.erase(earlier);
    }
    const ExprPtr right = merged.columns.emplace_back(column_of(inputs_[index]));
    terms.push_back(make_operator(ExprKind::comparison, {merged.value, right}, "="));
    const auto type_of = [&](const ExprPtr& column) {
      const RelationPtr& relation = std::ranges::find(inputs_, column->qualifier, &Input::alias)->relation;
      const SqlResult<BoundExpr> bound = relation ? context_.bind(column, *relation) : invalid("");
      return bound ? std::pair(bound->type().kind(), is_instant(bound->type())) : std::pair(TypeKind::null, false);
    };
    // COALESCE also gives the result the common type.
    const bool has_one_type =
        std::ranges::all_of(merged.columns, [&](const ExprPtr& it) { return type_of(it) == type_of(right); });
    if (join.kind == JoinKind::right) {
      merged.value = has_one_type ? right : make_call("COALESCE", {right, merged.value}, at);
    } else if (join.kind == JoinKind::outer || !has_one_type) {
      merged.value = make_call("COALESCE", {merged.value, right}, at);
    }
    merged_.insert(merged_.begin() + (std::ssize(terms) - 1), std::move(merged));
  }
  join.condition = conjunction(terms);
  return {};
}

bool FromClause::is_merged(const Expr& column) const {
  return std::ranges::any_of(merged_, [&](const Merged& it) { return contains_expr(it.columns, column); });
}

std::string FromClause::spelling(const Expr& column) const {
  const auto input = std::ranges::find(inputs_, column.qualifier, &Input::alias);
  return input == inputs_.end() ? column.text : input->spelling(column.text);
}

UpperBounds FromClause::upper_bounds(const std::string& alias) const {
  Exprs terms = and_terms(query_.where);
  for (std::size_t i = 0; i < query_.joins.size(); ++i) {
    const Join& join = query_.joins[i];
    if (join.kind == JoinKind::inner ? i + 1 >= inputs_.size() : join.kind == JoinKind::left && i + 1 == inputs_.size())
      std::ranges::move(and_terms(join.condition), std::back_inserter(terms));
  }
  UpperBounds bounds;
  for (const ExprPtr& term : terms) add_upper_bound(*term, alias, bounds);
  return bounds;
}

SqlResult<FromClause::Input> FromClause::read_source(const Relation& relation) const {
  HW_ASSIGN(const SourcePtr source, context_.catalog.require_source(relation.name, relation.position));
  const auto node = std::make_shared<RelationNode>(*read_relation({relation.alias, source}));
  Input input{relation.alias, node};
  if (is_postgres_pull(context_) || context_.has_postgres_columns()) input.spelled = source;
  names_.add_absent(relation.alias, source);
  // For ksqlDB's operators and for a pull query, the bounds of a source's window are ordinary columns.
  if (node->window && (context_.rules.keeps_record_keys || is_pull())) {
    node->keys[0].columns.resize(source->columns_of(RecordPart::key).size());
    node->window.reset();
  }
  const bool has_own_order = source->has_own_star() || is_keyless(*source) ||
                             (source->shown && source->has_envelope && is_postgres_pull(context_));
  if (context_.rules.keeps_record_keys && !has_own_order)
    return Input{relation.alias, node, ksql_star(*source, query_, context_.use)};
  for (const Column& column : source->star_columns()) input.star.push_back(column.name);
  // Without a view's generated key, the reader of its changes could not tell which row each one replaces.
  for (const Column& key : source->columns_of(RecordPart::key))
    if (!is_pull() && !context_.has_postgres_columns() && std::ranges::count(input.star, key.name) == 0)
      input.star.push_back(key.name);
  if (context_.rules.keeps_record_keys) return input;
  if (source->is_system) std::erase(input.star, "TABLEOID");
  if (!is_pull()) return input;
  node->changes = false;
  node->keys.clear();
  if (source->window) input.star.insert(input.star.end(), {"WINDOWSTART", "WINDOWEND"});
  return input;
}

// Like a source, a subquery has window bounds and a ROWTIME that `*` does not select.
SqlResult<FromClause::Input> FromClause::read_subquery(const Relation& relation, RelationContext context) const {
  if (relation.as_of) context.needs_stream = false;
  if (inputs_.empty() && context.rules.knows_event_time() && closes_windows(query_)) context.needs_stream = true;
  Enclosing enclosing{.bounds = relation.column_names.empty() ? upper_bounds(relation.alias) : UpperBounds(),
                      .is_shared = context.needs_stream == writes_stream(context) && !relation.is_lateral};
  Input input{relation.alias};
  Decorrelated lateral;
  if (relation.is_lateral) {
    HW_ASSIGN(lateral, decorrelate(*relation.query, aliases()));
    enclosing.correlated = lateral.inner;
  }
  for (const ExprPtr& outer : lateral.outer) {
    const ExprPtr own = make_column(relation.alias, correlated_name(input.correlation.size()));
    input.correlation.push_back(
        make_expr({.kind = ExprKind::comparison, .text = "=", .args = {outer, own}, .position = outer->position}));
  }
  HW_ASSIGN(BoundQuery inner,
            relation.is_recursive
                ? resolve_recursion(relation, context)
                : resolve_subquery(relation.is_lateral ? lateral.query : *relation.query, context, enclosing));
  HW_TRY(rename_columns(std::span(inner.analysis.columns).first(inner.analysis.columns.size() - lateral.inner.size()),
                        relation));
  Exprs columns;
  Exprs names;
  const auto add = [&](const std::string& name, const ExprPtr& expr) {
    columns.push_back(expr);
    names.push_back(make_column(relation.alias, name));
  };
  for (const ResultColumn& column : inner.analysis.columns) {
    add(column.name, column.expr);
    if (is_pull() || !is_system_column(column.name)) input.star.push_back(column.name);
  }
  input.star.resize(input.star.size() - input.correlation.size());
  const auto add_hidden = [&](const std::string& name, const ExprPtr& expr) {
    if (std::ranges::count(inner.analysis.columns, name, &ResultColumn::name) == 0) add(name, expr);
  };
  if (const auto& window = inner.input->window) {
    add_hidden("WINDOWSTART", window->starts[0]);
    add_hidden("WINDOWEND", window->ends[0]);
  }
  if (!inner.input->changes) add_hidden("ROWTIME", nullptr);
  HW_ASSIGN(input.relation, project_relation(inner.input, columns, names, context_));
  return input;
}

// Only its layout is of use. It lacks the columns of an UNNEST that cannot be bound yet.
RelationPtr FromClause::earlier_columns() const {
  RelationNode node;
  for (std::size_t i = 0; i < inputs_.size(); ++i) {
    if (inputs_[i].relation) {
      node.row.add(inputs_[i].relation->row);
      continue;
    }
    Relation unnest = i == 0 ? query_.from : query_.joins[i - 1].right;
    unnest.unnest = resolve_scalar(respell(unnest.unnest, names_, context_), "UNNEST").value_or(unnest.unnest);
    if (const auto unnested = unnest_relation(share(node), unnest, context_)) node.row = (*unnested)->row;
  }
  return share(std::move(node));
}

// It becomes a join if it can, and otherwise runs for each row. Within such a subquery, only the latter is tried, so
// that nesting does not double the time of planning.
SqlResult<FromClause::Input> FromClause::read_lateral(const Relation& relation) const {
  std::optional<Error> of_join;
  if (context_.enclosing == nullptr) {
    SqlResult<Input> joined = read_subquery(relation, context_);
    if (joined || (!is_postgres_pull(context_) && !is_unknown_name(joined.error()))) return joined;
    of_join = joined.error();
  }
  RelationNode::Apply apply;
  const RelationPtr earlier = earlier_columns();
  const OuterNames enclosing = apply_arguments(apply, names_, *earlier, context_);
  RelationContext context = context_;
  context.enclosing = &enclosing;
  Relation plain = relation;
  plain.is_lateral = false;
  SqlResult<Input> input = read_subquery(plain, context);
  if (!input || apply.arguments.empty()) return input;
  if (!is_postgres_pull(context_))
    return unsupported(
        "Only a pull query over PostgreSQL's protocol can read the outer row in the FROM of a LATERAL subquery. Move "
        "the condition to that subquery's WHERE.",
        of_join ? of_join->position : relation.position);
  input->apply = std::move(apply);
  return input;
}

std::vector<std::string> FromClause::aliases() const {
  std::vector<std::string> all;
  for (const Input& input : inputs_) all.push_back(input.alias);
  return all;
}

SqlResult<FromClause::Input> FromClause::read(const Relation& relation) const {
  if (relation.unnest) {
    Input input{relation.alias, nullptr, relation.column_names};
    if (!relation.ordinality.empty()) input.star.push_back(relation.ordinality);
    return input;
  }
  if (relation.is_recursive && !relation.query) {
    Input input{relation.alias};
    HW_ASSIGN(input.relation, iteration_relation(relation, context_));
    for (const ExprPtr& column : input.relation->row.expressions()) input.star.push_back(column->text);
    return input;
  }
  if (!query_.has_from()) {
    HW_ASSIGN(const RelationPtr row, one_row_relation(relation.position, context_));
    return Input{relation.alias, row};
  }
  if (relation.is_lateral) return read_lateral(relation);
  HW_ASSIGN(Input input, relation.query ? read_subquery(relation, context_) : read_source(relation));
  if (!relation.window) return input;
  HW_ASSIGN(input.relation, table_window_relation(input.relation, *relation.window, input.alias, context_));
  for (const ExprPtr& bound : window_columns()) std::erase(input.star, bound->text);
  input.star.insert(input.star.end(), {window_columns()[0]->text, window_columns()[1]->text});
  return input;
}

SqlResult<void> FromClause::add_input(Relation& relation) {
  if (relation.alias.empty()) relation.alias = fmt::format("SUBQUERY_{}", inputs_.size() + 1);
  if (std::ranges::count(inputs_, relation.alias, &Input::alias) > 0)
    return invalid("Two sources have the same alias.", relation.position);
  HW_ASSIGN(Input input, read(relation));
  names_.add_alias(relation.alias);
  if (context_.rules.keeps_record_keys) names_.add_synonym(relation.name, relation.alias);
  if (relation.unnest) {
    for (const std::string& name : input.star) names_.add(relation.alias, name);
  } else {
    for (const ExprPtr& column : input.relation->row.expressions()) names_.add(relation.alias, column->text);
  }
  inputs_.push_back(std::move(input));
  return {};
}

SqlResult<ExprPtr> FromClause::resolve_scalar(const ExprPtr& expr, std::string_view clause) const {
  if (!expr) return nullptr;
  HW_TRY(check_scalar(expr, clause));
  return names_.resolve(expr, clause);
}

std::size_t FromClause::last_input_of(const ExprPtr& term) const {
  std::size_t last = 0;
  for (const ExprPtr& column : columns_in({term})) {
    const auto input = std::ranges::find(inputs_, column->qualifier, &Input::alias);
    last = std::max(last, static_cast<std::size_t>(input - inputs_.begin()));
  }
  return last;
}

SqlResult<void> FromClause::join_records() {
  std::vector<RelationPtr> inputs;
  inputs.reserve(inputs_.size());
  for (const Input& input : inputs_) inputs.push_back(input.relation);
  HW_TRY(check_ksql_query(query_, inputs, context_.use));
  HW_ASSIGN(result_, join_by_keys(inputs, query_, names_, context_));
  if (const ExprPtr& last = result_->row.expr(result_->row.size() - 1); last->qualifier.empty() && inputs.size() > 1)
    synthetic_key_ = last;
  HW_ASSIGN(query_.where, resolve_scalar(query_.where, "WHERE"));
  HW_ASSIGN(result_, filter_relation(result_, {query_.where}, "WHERE", context_));
  return {};
}

// A term of WHERE moves to the inner join that completes its columns, unless an outer join could then add rows.
bool FromClause::moves_into_join(const ExprPtr& term) const {
  if (contains_subquery(term)) return false;
  const std::size_t last = last_input_of(term);
  // A filter on the current time makes a table of one input, which these joins need as a stream.
  const auto needs_stream = [](const Join& join) { return join.within || join.right.as_of; };
  const auto is_earlier = [&](const ExprPtr& column) { return last_input_of(column) < last; };
  if (reads_clock(term, context_.catalog) &&
      (std::ranges::any_of(query_.joins, needs_stream) || std::ranges::any_of(columns_in({term}), is_earlier)))
    return false;
  return (last == 0 || query_.joins[last - 1].kind == JoinKind::inner) &&
         std::ranges::none_of(std::span(query_.joins).subspan(last), keeps_right_rows);
}

// The side of the join that the subquery reads gets its result as a column.
SqlResult<ExprPtr> FromClause::join_condition_subquery(const ExprPtr& subquery, RelationPtr& right) {
  const auto reads_only = [&](const RelationPtr& side) { return side->row.missing_column(*subquery) == nullptr; };
  if (SqlResult<ExprPtr> of_left = reads_only(result_) ? subqueries_.value(subquery) : invalid("")) return of_left;
  Exprs names = right->row.expressions();
  if (const auto of_right =
          reads_only(right) ? SubqueryPlanner(right, names_, context_).value(subquery) : invalid("")) {
    Exprs columns = names;
    columns.push_back(*of_right);
    names.push_back(make_column(fmt::format("$ON{}", result_->row.size()), fmt::format("VALUE{}", names.size())));
    HW_ASSIGN(right, project_relation(right, columns, names, context_));
    return names.back();
  }
  // This finds a fault in the subquery itself.
  RelationNode pairs{.row = result_->row, .changes = result_->changes || right->changes};
  pairs.row.add(right->row);
  RelationPtr both = share(std::move(pairs));
  HW_TRY(SubqueryPlanner(both, names_, context_).value(subquery));
  return unsupported("A subquery in the ON of an outer join can read only one side of the join.", subquery->position);
}

// For an outer join, which cannot test them afterwards.
SqlResult<RelationPtr> FromClause::join_condition_subqueries(RelationPtr right, const Join& join, Exprs& terms) {
  if (std::ranges::none_of(terms, contains_subquery)) return right;
  // A term that reads only the right side of a LEFT JOIN filters that side.
  const Exprs columns = right->row.expressions();
  for (ExprPtr& term : terms) {
    RelationPtr filtered = right;
    if (join.kind != JoinKind::left || !contains_subquery(term) || columns_in({term}).empty() ||
        right->row.missing_column(*term) != nullptr ||
        !SubqueryPlanner(filtered, names_, context_).filter({term}, "JOIN ON"))
      continue;
    HW_ASSIGN(right, project_relation(filtered, columns, columns, context_));
    term = nullptr;
  }
  std::erase(terms, nullptr);
  for (const ExprPtr& subquery : find_all(terms, [](const Expr& expr) { return expr.query != nullptr; })) {
    HW_ASSIGN(const ExprPtr value, join_condition_subquery(subquery, right));
    for (ExprPtr& term : terms)
      term = rewrite(term, [&](const ExprPtr& node) { return node == subquery ? value : nullptr; });
  }
  return right;
}

SqlResult<RelationPtr> FromClause::apply_relation(const RelationPtr& right, const Join& join, RelationNode::Apply apply,
                                                  const Exprs& terms) const {
  if (keeps_right_rows(join) || join.within || join.right.as_of)
    return invalid("A LATERAL subquery that reads the rows before it needs an inner or a LEFT join.",
                   join.right.position);
  apply.join = join.kind;
  apply.condition = conjunction(terms);
  RelationNode node{.operation = apply, .inputs = {result_, right}, .row = result_->row};
  node.row.add(right->row);
  if (apply.condition) HW_TRY(bind_predicate(*apply.condition, context_.scope(node.row), "JOIN ON"));
  return share(std::move(node));
}

SqlResult<void> FromClause::join_input(std::size_t index, const Exprs& moved) {
  Join join = query_.joins[index - 1];
  const Input& input = inputs_[index];
  Exprs terms = and_terms(join.condition);
  for (const ExprPtr& term : input.correlation) terms.push_back(respell(term, names_, context_));
  for (ExprPtr* expr : {&join.right.as_of, &join.right.unnest}) {
    HW_ASSIGN(*expr, resolve_scalar(*expr, expr == &join.right.unnest ? "UNNEST" : "FOR SYSTEM_TIME AS OF"));
  }
  for (ExprPtr& term : terms) {
    HW_ASSIGN(term, resolve_scalar(term, "JOIN ON"));
    if (last_input_of(term) > index)
      return invalid("A join condition cannot use a source that is joined later.", term->position);
  }
  terms.insert(terms.end(), moved.begin(), moved.end());
  if (input.relation) {
    Exprs tested;
    if (join.kind == JoinKind::inner) {
      std::ranges::copy_if(terms, std::back_inserter(tested), contains_subquery);
      std::erase_if(terms, contains_subquery);
    }
    HW_ASSIGN(const RelationPtr right, join_condition_subqueries(input.relation, join, terms));
    HW_ASSIGN(result_, input.apply ? apply_relation(right, join, *input.apply, terms)
                                   : join_relations(result_, right, join, terms, context_));
    return subqueries_.filter(tested, "JOIN ON");
  }
  const auto is_true = [](const ExprPtr& it) { return it->kind == ExprKind::boolean_literal && it->text == "true"; };
  const bool keeps_all = join.kind == JoinKind::left && std::ranges::all_of(terms, is_true);
  if ((join.kind != JoinKind::inner && !keeps_all) || join.within || join.right.as_of)
    return unsupported(
        "UNNEST or another function in FROM is supported only with CROSS JOIN, an inner join, or LEFT JOIN ... ON "
        "true.",
        join.right.position);
  HW_ASSIGN(result_, unnest_relation(result_, join.right, context_, join.kind));
  HW_ASSIGN(result_, filter_relation(result_, terms, "WHERE", context_));
  return {};
}

// It comes first, so that join conditions can read it, unless an outer join would then add rows without it.
void FromClause::add_domain() {
  const std::string& alias = outer_->correlated[0]->qualifier;
  names_.add_alias(alias);
  for (std::size_t i = 0; i < outer_->correlated.size(); ++i) {
    names_.add(alias, outer_->correlated[i]->text);
    names_.add_outer(*outer_->domain_names[i], outer_->domain_values[i]);
  }
  if (std::ranges::any_of(query_.joins, keeps_right_rows)) {
    inputs_.push_back({alias, outer_->domain});
    query_.joins.push_back({.right = {.alias = alias, .is_lateral = true}});
  } else {
    inputs_.insert(inputs_.begin(), {alias, outer_->domain});
    query_.joins.insert(query_.joins.begin(), {.right = query_.from});
  }
}

// Reorders the plain inner joins at the start. Windowed inputs are linked without a written equality.
SqlResult<void> FromClause::order_joins() {
  std::vector<std::string> movable{inputs_[0].alias};
  Exprs conditions;
  for (const Join& join : query_.joins) {
    const Input& input = inputs_[movable.size()];
    if (join.kind != JoinKind::inner || join.within || join.right.as_of || join.right.is_lateral || !input.relation ||
        input.relation->window || contains_subquery(join.condition))
      break;
    HW_ASSIGN(const ExprPtr condition, resolve_scalar(join.condition, "JOIN ON"));
    if (last_input_of(condition) > movable.size()) break;
    std::ranges::move(and_terms(condition), std::back_inserter(conditions));
    movable.push_back(input.alias);
  }
  if (movable.size() < 3) return {};
  Exprs terms = and_terms(query_.where);
  std::erase_if(terms, contains_subquery);
  terms.insert(terms.end(), conditions.begin(), conditions.end());
  const std::vector<std::size_t> order = join_order(movable, terms);
  if (std::ranges::is_sorted(order)) return {};
  const std::vector<Input> inputs = inputs_;
  const std::vector<Join> joins = query_.joins;
  for (std::size_t i = 1; i < order.size(); ++i) inputs_[i] = inputs[order[i]];
  std::vector<Exprs> by_input(order.size());
  for (const ExprPtr& term : conditions) by_input[std::max<std::size_t>(last_input_of(term), 1)].push_back(term);
  for (std::size_t i = 1; i < order.size(); ++i)
    query_.joins[i - 1] = {.right = joins[order[i] - 1].right, .condition = conjunction(by_input[i])};
  return {};
}

SqlResult<void> FromClause::join_inputs() {
  const std::vector<Input> written_inputs = inputs_;
  const std::vector<Join> written_joins = query_.joins;
  if (outer_ != nullptr && outer_->domain) add_domain();
  HW_ASSIGN(query_.where, resolve_scalar(query_.where, "WHERE"));
  HW_TRY(order_joins());
  std::vector<Exprs> terms(inputs_.size() + 1);  // by input, then after all joins
  for (const ExprPtr& term : and_terms(query_.where))
    terms[moves_into_join(term) ? last_input_of(term) : inputs_.size()].push_back(term);
  result_ = inputs_[0].relation;
  if (!result_) {
    HW_ASSIGN(query_.from.unnest, resolve_scalar(query_.from.unnest, "UNNEST"));
    HW_ASSIGN(result_, one_row_relation(query_.from.position, context_));
    HW_ASSIGN(result_, unnest_relation(result_, query_.from, context_));
  }
  HW_ASSIGN(result_, filter_relation(result_, terms[0], "WHERE", context_));
  for (std::size_t i = 1; i < inputs_.size(); ++i) HW_TRY(join_input(i, terms[i]));
  const Exprs joined_key =
      result_->keys.empty() || result_->keys[0].columns.empty() ? Exprs() : result_->keys[0].columns[0];
  inputs_ = written_inputs;
  query_.joins = written_joins;
  HW_TRY(subqueries_.filter(terms.back(), "WHERE"));
  return is_pull() || joined_key.empty() ? SqlResult<void>() : add_synthetic_key(joined_key[0]);
}

// As in a query without subqueries, ROWKEY is what a last FULL JOIN has compared.
SqlResult<void> FromClause::add_synthetic_key(const ExprPtr& compared) {
  if (query_.joins.empty() || query_.joins.back().kind != JoinKind::outer || names_.count("ROWKEY") > 0) return {};
  Exprs names = result_->row.expressions();
  Exprs columns = names;
  columns.push_back(compared);
  names.push_back(synthetic_key_ = make_column("", "ROWKEY"));
  names_.add("", "ROWKEY");
  HW_ASSIGN(result_, project_relation(result_, columns, names, context_));
  return {};
}

}  // namespace highwater::sql
