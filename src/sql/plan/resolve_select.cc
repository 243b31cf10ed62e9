// The binder: resolves the names of one SELECT, and arranges its clauses as relational operators.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "common/foundation/base/whole_number.h"
#include "sql/plan/join_order.h"
#include "sql/plan/ksql_rules.h"
#include "sql/plan/subqueries.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_over_windows = 8;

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

// For `expr->*`. The expression may read aggregates and table functions over the row.
SqlResult<Type> struct_type(const ExprPtr& expr, Layout row, const RelationContext& context) {
  for (const ExprPtr& call : calls_in({expr}, FunctionKind::aggregate)) {
    HW_ASSIGN(const BoundAggregate aggregate, bind_aggregate(*split_aggregate(call).call, context.scope(row)));
    row.add(call, aggregate.function->type());
  }
  for (const ExprPtr& call : calls_in({expr}, FunctionKind::table)) {
    HW_ASSIGN(const BoundExpr rows, bind_table_function(*call, context.scope(row)));
    row.add(call, rows.type().element());
  }
  HW_ASSIGN(const BoundExpr bound, bind_expression(*expr, context.scope(row)));
  if (bound.type().is(TypeKind::structure)) return bound.type();
  return invalid("->* needs a STRUCT, but got " + bound.type().text() + ".", expr->position);
}

bool writes_stream(const RelationContext& context) {
  return context.sink != nullptr && context.sink->kind == SourceKind::stream;
}

// Whether GROUP BY needs its input as a stream.
bool closes_windows(const Query& query) {
  const auto is_session = [](const ExprPtr& key) { return is_group_window(*key) && key->text == "SESSION"; };
  return query.window || query.emit == Emit::final || std::ranges::any_of(query.group_by, is_session);
}

std::string correlated_name(std::size_t index) { return fmt::format("${}", index + 1); }

SqlResult<void> rename_columns(std::span<ResultColumn> columns, const Relation& relation) {
  const std::vector<std::string>& names = relation.column_names;
  if (names.size() > columns.size())
    return invalid(fmt::format("The subquery has {} columns, but {} names.", columns.size(), names.size()),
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

class SelectResolver {
 public:
  // `outer` is null for the outermost SELECT.
  SelectResolver(const Query& query, const RelationContext& context, const Enclosing* outer)
      : written_(outer != nullptr && outer->is_shared ? &query : nullptr),
        query_(query),
        context_(context),
        outer_(outer) {}

  SqlResult<OuterReferences> outer_references() {
    HW_TRY(add_inputs());
    OuterReferences found{query_};
    // These may name a result, or a column that the query creates.
    Query clauses = query_;
    const auto is_name = [](const ExprPtr& expr) { return expr->kind == ExprKind::column && expr->qualifier.empty(); };
    std::erase_if(clauses.group_by, is_name);
    std::erase_if(clauses.order_by, [&](const SortItem& item) { return is_name(item.expr); });
    add_window_names();
    if (!query_.joins.empty() && query_.joins.back().kind == JoinKind::outer) names_.add("", "ROWKEY");
    for (const ExprPtr& column : columns_in(own_expressions(clauses)))
      if (!names_.covers(*column)) found.own.push_back(column);
    std::vector<const Query*> subqueries;
    find_all(own_expressions(query_), [&](const Expr& expr) {
      if (expr.query) subqueries.push_back(expr.query.get());
      return false;
    });
    for (const Query* subquery : subqueries) {
      HW_ASSIGN(const OuterReferences* inner, find_outer_references(*subquery, context_));
      for (const Exprs* columns : {&inner->own, &inner->nested})
        for (const ExprPtr& written : *columns)
          if (const ExprPtr column = respell(written, names_, context_); !names_.covers(*column))
            found.nested.push_back(column);
    }
    return found;
  }

  SqlResult<BoundQuery> resolve() {
    HW_TRY(add_inputs());
    HW_TRY(check_query_clauses());
    HW_TRY(is_ksql() ? join_records() : join_inputs());
    add_window_names();
    HW_TRY(resolve_keys(names_, "PARTITION BY", query_.partition_by));
    for (const SelectItem& item : query_.select) HW_TRY(add_item(item));
    HW_TRY(add_correlated_columns());
    if (sorts()) HW_TRY(resolve_order());
    HW_TRY(group());
    for (ExprPtr* expr : selected_slots()) {
      HW_ASSIGN(*expr, subqueries_.value(*expr));
    }
    HW_TRY(partition());
    if (const Exprs calls = calls_in(selected(), FunctionKind::table); !calls.empty()) {
      HW_ASSIGN(result_, explode_relation(result_, calls, context_));
    }
    HW_TRY(over());
    if (query_.is_distinct) HW_TRY(distinct());
    if (sorts()) HW_TRY(is_pull() && correlated_.empty() ? sort() : keep_first_rows());
    return BoundQuery{result_, {.query = query_, .aggregates = aggregates_, .columns = columns_}, context_.rules};
  }

 private:
  struct Input {
    std::string alias;
    RelationPtr relation;  // null for UNNEST
    std::vector<std::string> star;
    Exprs correlation;  // equalities with earlier inputs, unresolved
  };

  bool is_ksql() const { return context_.rules.is_ksql; }
  bool is_pull() const { return context_.use == QueryUse::pull; }
  bool is_persistent() const { return context_.use == QueryUse::persistent; }
  // Otherwise the server applies ORDER BY and LIMIT to the rows that it sends.
  bool sorts() const { return context_.use != QueryUse::push || outer_ != nullptr; }

  bool is_expression() const { return outer_ != nullptr && outer_->is_expression; }

  SqlResult<void> add_inputs() {
    HW_TRY(add_input(query_.from));
    for (Join& join : query_.joins) HW_TRY(add_input(join.right));
    respell(query_, names_, context_);
    return {};
  }

  void add_window_names() {
    if (!query_.window) return;
    for (const char* bound : {"WINDOWSTART", "WINDOWEND"}) names_.add(query_.from.alias, bound);
  }

  SqlResult<void> check_query_clauses() const {
    const Position at = query_.from.position;
    if (outer_ != nullptr && (!is_pull() || !outer_->correlated.empty()) &&
        (query_.offset || (query_.limit && query_.order_by.empty())))
      return invalid("In this subquery, LIMIT needs ORDER BY, and OFFSET is not supported. Use ROW_NUMBER().", at);
    if (is_persistent() && outer_ == nullptr && context_.needs_stream && !query_.order_by.empty())
      return invalid("A stream cannot have ORDER BY, because it never ends.", query_.order_by[0].expr->position);
    if (query_.emit == Emit::final && !query_.window && (is_ksql() || is_pull()))
      return invalid("EMIT FINAL needs a windowed aggregation.", at);
    HW_TRY(check_result_clauses(query_, context_.use));
    return query_.window ? check_window(*query_.window) : SqlResult<void>();
  }

  UpperBounds upper_bounds(const std::string& alias) const {
    Exprs terms = and_terms(query_.where);
    for (std::size_t i = 0; i < query_.joins.size(); ++i) {
      const Join& join = query_.joins[i];
      if (join.kind == JoinKind::inner ? i + 1 >= inputs_.size()
                                       : join.kind == JoinKind::left && i + 1 == inputs_.size())
        std::ranges::move(and_terms(join.condition), std::back_inserter(terms));
    }
    UpperBounds bounds;
    for (const ExprPtr& term : terms) add_upper_bound(*term, alias, bounds);
    return bounds;
  }

  SqlResult<Input> read_source(const Relation& relation) const {
    HW_ASSIGN(const SourcePtr source, context_.catalog.require_source(relation.name, relation.position));
    const auto node = std::make_shared<RelationNode>(*read_relation({relation.alias, source}));
    Input input{relation.alias, node};
    // For ksqlDB's operators and for a pull query, the bounds of a source's window are ordinary columns.
    if (node->window && (is_ksql() || is_pull())) {
      node->keys[0].columns.resize(source->columns_of(RecordPart::key).size());
      node->window.reset();
    }
    if (is_ksql()) return Input{relation.alias, node, ksql_star(*source, query_, context_.use)};
    for (const bool keys : {true, false}) {
      for (const Column& column : source->columns)
        if ((column.role == ColumnRole::key) == keys) input.star.push_back(column.name);
    }
    if (!is_pull()) return input;
    node->changes = false;
    node->keys.clear();
    if (source->window) input.star.insert(input.star.end(), {"WINDOWSTART", "WINDOWEND"});
    return input;
  }

  // Like a source, a subquery has window bounds and a ROWTIME that `*` does not select.
  SqlResult<Input> read_subquery(const Relation& relation) const {
    RelationContext context = context_;
    if (relation.as_of) context.needs_stream = false;
    if (inputs_.empty() && context.rules.is_standard() && closes_windows(query_)) context.needs_stream = true;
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
              resolve_subquery(relation.is_lateral ? lateral.query : *relation.query, context, enclosing));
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

  std::vector<std::string> aliases() const {
    std::vector<std::string> all;
    for (const Input& input : inputs_) all.push_back(input.alias);
    return all;
  }

  SqlResult<Input> read(const Relation& relation) const {
    if (relation.unnest) return Input{relation.alias, nullptr, {relation.column}};
    if (!query_.has_from()) return Input{relation.alias, share({.operation = RelationNode::OneRow{}})};
    HW_ASSIGN(Input input, relation.query ? read_subquery(relation) : read_source(relation));
    if (!relation.window) return input;
    HW_ASSIGN(input.relation, table_window_relation(input.relation, *relation.window, input.alias, context_));
    for (const ExprPtr& bound : window_columns()) std::erase(input.star, bound->text);
    input.star.insert(input.star.end(), {window_columns()[0]->text, window_columns()[1]->text});
    return input;
  }

  SqlResult<void> add_input(Relation& relation) {
    if (relation.alias.empty()) relation.alias = fmt::format("SUBQUERY_{}", inputs_.size() + 1);
    if (std::ranges::count(inputs_, relation.alias, &Input::alias) > 0)
      return invalid("Two sources have the same alias.", relation.position);
    HW_ASSIGN(Input input, read(relation));
    names_.add_alias(relation.alias);
    if (is_ksql()) names_.add_synonym(relation.name, relation.alias);
    if (relation.unnest) {
      names_.add(relation.alias, relation.column);
    } else {
      for (const ExprPtr& column : input.relation->row.expressions()) names_.add(relation.alias, column->text);
    }
    inputs_.push_back(std::move(input));
    return {};
  }

  SqlResult<ExprPtr> resolve_scalar(const ExprPtr& expr, std::string_view clause) const {
    if (!expr) return nullptr;
    HW_TRY(check_scalar(expr, clause));
    return names_.resolve(expr, clause);
  }

  std::size_t last_input_of(const ExprPtr& term) const {
    std::size_t last = 0;
    for (const ExprPtr& column : columns_in({term})) {
      const auto input = std::ranges::find(inputs_, column->qualifier, &Input::alias);
      last = std::max(last, static_cast<std::size_t>(input - inputs_.begin()));
    }
    return last;
  }

  SqlResult<void> join_records() {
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
  bool moves_into_join(const ExprPtr& term) const {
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

  SqlResult<void> join_input(std::size_t index, const Exprs& moved) {
    Join join = query_.joins[index - 1];
    const Input& input = inputs_[index];
    Exprs terms = and_terms(join.condition);
    terms.insert(terms.end(), input.correlation.begin(), input.correlation.end());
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
      HW_ASSIGN(result_, join_relations(result_, input.relation, join, terms, context_));
      return subqueries_.filter(tested, "JOIN ON");
    }
    if (join.kind != JoinKind::inner || join.within || join.right.as_of)
      return invalid("UNNEST is supported only with CROSS JOIN or an inner join.", join.right.position);
    HW_ASSIGN(result_,
              unnest_relation(result_, join.right.unnest, make_column(input.alias, join.right.column), context_));
    HW_ASSIGN(result_, filter_relation(result_, terms, "WHERE", context_));
    return {};
  }

  // It comes first, so that join conditions can read it, unless an outer join would then add rows without it.
  void add_domain() {
    const std::string& alias = outer_->correlated[0]->qualifier;
    names_.add_alias(alias);
    for (std::size_t i = 0; i < outer_->correlated.size(); ++i) {
      names_.add(alias, outer_->correlated[i]->text);
      names_.add_outer(*outer_->domain_names[i], outer_->correlated[i]);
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
  SqlResult<void> order_joins() {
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

  SqlResult<void> join_inputs() {
    const std::vector<Input> written_inputs = inputs_;
    const std::vector<Join> written_joins = query_.joins;
    if (outer_ != nullptr && outer_->domain) add_domain();
    HW_ASSIGN(query_.where, resolve_scalar(query_.where, "WHERE"));
    if (!context_.properties.contains(written_join_order_property)) HW_TRY(order_joins());
    std::vector<Exprs> terms(inputs_.size() + 1);  // by input, then after all joins
    for (const ExprPtr& term : and_terms(query_.where))
      terms[moves_into_join(term) ? last_input_of(term) : inputs_.size()].push_back(term);
    HW_ASSIGN(result_, filter_relation(inputs_[0].relation, terms[0], "WHERE", context_));
    for (std::size_t i = 1; i < inputs_.size(); ++i) HW_TRY(join_input(i, terms[i]));
    const Exprs joined_key =
        result_->keys.empty() || result_->keys[0].columns.empty() ? Exprs() : result_->keys[0].columns[0];
    inputs_ = written_inputs;
    query_.joins = written_joins;
    HW_TRY(subqueries_.filter(terms.back(), "WHERE"));
    return is_pull() || joined_key.empty() ? SqlResult<void>() : add_synthetic_key(joined_key[0]);
  }

  // As in a query without subqueries, ROWKEY is what a last FULL JOIN has compared.
  SqlResult<void> add_synthetic_key(const ExprPtr& compared) {
    if (query_.joins.empty() || query_.joins.back().kind != JoinKind::outer || names_.count("ROWKEY") > 0) return {};
    Exprs names = result_->row.expressions();
    Exprs columns = names;
    columns.push_back(compared);
    names.push_back(synthetic_key_ = make_column("", "ROWKEY"));
    names_.add("", "ROWKEY");
    HW_ASSIGN(result_, project_relation(result_, columns, names, context_));
    return {};
  }

  // The names that a query does not give are ksqlDB's.
  std::string prefixed(const Expr& column) const {
    return inputs_.size() == 1 || column.qualifier.empty() ? column.text : column.qualifier + "_" + column.text;
  }

  std::string generated_name(const std::string& base, int first_number) {
    int& number = next_number_.try_emplace(base, first_number).first->second;
    while (true) {
      std::string name = fmt::format("{}_{}", base, number++);
      if (is_free(name)) return name;
    }
  }

  bool is_free(const std::string& name) const { return names_.count(name) == 0 && !taken_.contains(name); }

  std::string name_of(const Expr& expr, bool is_from_star = false) {
    if (expr.kind == ExprKind::column) {
      const bool is_plain = is_pull() || context_.rules.is_view ? !taken_.contains(expr.text)
                                                                : !is_from_star && names_.count(expr.text) == 1;
      return is_plain ? expr.text : prefixed(expr);
    }
    if (expr.kind == ExprKind::field) return is_free(expr.text) ? expr.text : generated_name(expr.text, 1);
    return generated_name("KSQL_COL", 0);
  }

  SqlResult<void> add_column(const std::string& name, const ExprPtr& expr, Position at) {
    if (!taken_.insert(name).second)
      return invalid(fmt::format("The result has two columns named {}. Rename one with AS.", quote_identifier(name)),
                     at);
    columns_.push_back({name, expr});
    if (columns_.size() <= max_columns) return {};
    return invalid(fmt::format("A query may select at most {} columns.", max_columns), at);
  }

  SqlResult<void> add_star(const SelectItem& item) {
    if (!query_.has_from()) return invalid("SELECT * needs FROM.", item.position);
    std::string only;
    if (!item.qualifier.empty()) {
      HW_ASSIGN(only, names_.resolve_qualifier(item.qualifier, item.position));
    }
    Exprs keys;
    if (only.empty() || inputs_.size() == 1) {
      if (is_ksql()) keys = partition_key();
      if (synthetic_key_ && !contains_expr(keys, *synthetic_key_)) keys.push_back(synthetic_key_);
    }
    Exprs all = keys;
    for (const Input& input : inputs_) {
      if (!only.empty() && input.alias != only) continue;
      std::vector<std::string> star = input.star;
      if (input.relation && input.relation->window && outer_ == nullptr && context_.use == QueryUse::push)
        star.insert(star.end(), {"WINDOWSTART", "WINDOWEND"});
      for (const std::string& name : star)
        if (const ExprPtr column = make_column(input.alias, name, item.position); !contains_expr(keys, *column))
          all.push_back(column);
    }
    for (const ExprPtr& expr : all) HW_TRY(add_column(name_of(*expr, true), expr, item.position));
    return {};
  }

  SqlResult<void> add_fields(const ExprPtr& expr, Position at) {
    HW_ASSIGN(const Type type, struct_type(expr, result_->row, context_));
    for (const Type::Field& field : type.fields()) {
      if (is_system_column(field.name) && !is_ksql()) return reserved_name(field.name, at);
      const Expr read{.kind = ExprKind::field, .text = field.name, .args = {expr}, .position = at};
      HW_TRY(add_column(field.name, make_expr(read), at));
    }
    return {};
  }

  SqlResult<void> add_item(const SelectItem& item) {
    if (item.kind == SelectItem::Kind::all_columns) return add_star(item);
    HW_ASSIGN(const ExprPtr expr, names_.resolve(item.expr, "SELECT"));
    if (item.kind == SelectItem::Kind::all_fields) return add_fields(expr, item.position);
    const std::string name = item.alias.empty() ? name_of(*expr) : item.alias;
    const bool has_own_name = expr->kind == ExprKind::column && expr->text == name;
    if (!is_system_column(name) || (has_own_name && !(is_ksql() && is_persistent())))
      return add_column(name, expr, item.position);
    // The bounds of an aggregate's window are columns of its result anyway.
    if (has_own_name && is_window_bound(name) && query_.window) return {};
    return reserved_name(name, item.position);
  }

  SqlResult<void> add_correlated_columns() {
    for (const ExprPtr& written : outer_ != nullptr ? outer_->correlated : Exprs()) {
      HW_ASSIGN(const ExprPtr expr, resolve_scalar(written, "WHERE"));
      HW_TRY(add_column(correlated_name(correlated_.size()), expr, expr->position));
      correlated_.push_back(expr);
    }
    return {};
  }

  // The columns of the result, and those that only ORDER BY needs.
  Exprs selected() const {
    Exprs all;
    for (const ResultColumn& column : columns_) all.push_back(column.expr);
    for (const SortItem& item : order_) all.push_back(item.expr);
    return all;
  }

  std::vector<ExprPtr*> selected_slots() {
    std::vector<ExprPtr*> slots;
    for (ResultColumn& column : columns_) slots.push_back(&column.expr);
    for (SortItem& item : order_) slots.push_back(&item.expr);
    return slots;
  }

  // The selected expression that has this position or name, or null.
  ExprPtr selected_as(const Expr& expr) const {
    if (expr.kind == ExprKind::integer_literal) {
      const std::size_t number = whole_number<std::size_t>(expr.text).value_or(0);
      return number >= 1 && number <= columns_.size() ? columns_[number - 1].expr : nullptr;
    }
    if (expr.kind != ExprKind::column || !expr.qualifier.empty()) return nullptr;
    const auto named = std::ranges::find(columns_, expr.text, &ResultColumn::name);
    return named == columns_.end() ? nullptr : named->expr;
  }

  // A column of the input wins over a name of SELECT. In ksqlDB, a number is a constant that puts all rows into one
  // group, and so it remains unless it names an expression that would otherwise lack its group.
  SqlResult<void> resolve_groups() {
    const Exprs results = selected();
    for (ExprPtr& key : query_.group_by) {
      const ExprPtr named = context_.rules.version >= PlanVersion::standard ? selected_as(*key) : nullptr;
      if (!named || (key->kind == ExprKind::column && names_.count(key->text) == 1)) continue;
      const auto is_named = [&](const ExprPtr& other) {
        return same_expr(*names_.resolve(other, "").value_or(other), *named);
      };
      const bool is_constant = is_literal(*key) && (contains_expr(results, *key) || !check_scalar(named, "") ||
                                                    std::ranges::any_of(query_.group_by, is_named));
      if (!is_constant) key = named;
    }
    return resolve_keys(names_, "GROUP BY", query_.group_by);
  }

  SqlResult<void> check_grouped(const ExprPtr& expr) const {
    const Expr* column = result_->row.missing_column(*expr);
    if (column == nullptr) return {};
    // A misspelled aggregate is the likelier mistake, and binding names it.
    for (const ExprPtr& call : calls_in({expr}, FunctionKind::unknown)) {
      if (context_.catalog.functions.contains(call->text)) continue;
      HW_TRY(bind_expression({.kind = ExprKind::call, .text = call->text, .position = call->position}, {}));
    }
    return invalid(
        fmt::format("Column {} must be in GROUP BY or inside an aggregate function.", quote_identifier(column->text)),
        column->position);
  }

  // The subqueries in aggregates and keys are joined before the rows are grouped.
  SqlResult<void> join_grouped_subqueries(std::vector<ExprPtr*> uses) {
    Exprs results = selected();
    if (query_.having) results.push_back(query_.having);
    Exprs parts = calls_in(results, FunctionKind::aggregate);
    for (ExprPtr& key : query_.group_by) {
      parts.push_back(key);
      uses.push_back(&key);
    }
    for (const ExprPtr& part : parts) {
      if (!contains_subquery(part)) continue;
      HW_ASSIGN(const ExprPtr joined, subqueries_.value(part));
      for (ExprPtr* use : uses)
        *use = rewrite(*use, [&](const ExprPtr& node) { return same_expr(*node, *part) ? joined : nullptr; });
    }
    return {};
  }

  SqlResult<RelationPtr> group_rows() const {
    Query grouped = query_;
    for (const ExprPtr& key : is_expression() ? correlated_ : Exprs())
      if (!contains_expr(grouped.group_by, *key)) grouped.group_by.push_back(key);
    HW_ASSIGN(RelationPtr groups, group_relation(result_, grouped, written_, aggregates_, context_));
    if (!is_expression() || !outer_->domain || !query_.group_by.empty() || query_.window) return groups;
    return add_empty_groups(groups, outer_->domain, aggregates_, context_);
  }

  SqlResult<void> group() {
    HW_TRY(resolve_groups());
    if (query_.having) {
      HW_ASSIGN(query_.having, names_.resolve(query_.having, "HAVING"));
    }
    std::vector<ExprPtr*> uses = selected_slots();
    uses.insert(uses.begin(), &query_.having);
    HW_TRY(join_grouped_subqueries(uses));
    HW_ASSIGN(result_, lower_group_window(result_, query_, uses, context_));
    Exprs results = selected();
    if (query_.having) results.push_back(query_.having);
    aggregates_ = calls_in(results, FunctionKind::aggregate);
    if (query_.group_by.empty() && (aggregates_.empty() || is_ksql())) {
      if (query_.having) return invalid("HAVING needs a GROUP BY clause.", query_.having->position);
      if (query_.window) return invalid("WINDOW needs a GROUP BY clause or an aggregate.", query_.window->position);
    }
    for (const ExprPtr& call : aggregates_)
      for (const ExprPtr& arg : call->args) HW_TRY(check_scalar(arg, "an argument of " + call->text));
    if (is_ksql()) HW_TRY(check_ksql_groups(query_, results, *result_, context_));
    if (query_.group_by.empty() && aggregates_.empty()) return {};
    for (const ExprPtr& column : columns_in(query_.group_by)) {
      if (query_.window && is_window_bound(column->text))
        return invalid(fmt::format("A query with WINDOW cannot group by {}.", column->text), column->position);
    }
    HW_ASSIGN(result_, group_rows());
    for (const ExprPtr& expr : results) HW_TRY(check_grouped(expr));
    return subqueries_.filter(and_terms(query_.having), "HAVING");
  }

  // None for PARTITION BY NULL.
  Exprs partition_key() const {
    const Exprs& key = query_.partition_by;
    return key.size() == 1 && key[0]->kind == ExprKind::null_literal ? Exprs() : key;
  }

  // Outside ksqlDB's dialect, later operators place rows as they need, so this only chooses the key of the result.
  SqlResult<void> partition() {
    if (query_.partition_by.empty()) return {};
    if (result_->changes || !query_.group_by.empty())
      return invalid("PARTITION BY applies only to a stream without GROUP BY.", query_.partition_by[0]->position);
    const Exprs key = partition_key();
    auto relation = std::make_shared<RelationNode>(*result_);
    if (is_ksql()) {
      relation->operation = RelationNode::Rekey{key};
      relation->inputs = {result_};
    } else {
      HW_TRY(check_key_terms(key, "PARTITION BY"));
    }
    relation->keys.assign(key.empty() ? 0 : 1, {.is_unique = false});
    const Exprs results = selected();
    for (const ExprPtr& expr : key) {
      if (outer_ == nullptr && is_persistent() && !contains_expr(results, *expr)) {
        return invalid(fmt::format("A persistent query must select its key. Add {} to SELECT.", to_sql(*expr)),
                       expr->position);
      }
      relation->keys[0].columns.push_back({expr});
    }
    result_ = relation;
    return {};
  }

  // The rank that the enclosing query limits, if there is one and nothing else here needs the other rows.
  const ResultColumn* limited_rank() const {
    if (outer_ == nullptr || query_.limit || query_.offset) return nullptr;
    const auto found = std::ranges::find_if(columns_, [&](const ResultColumn& column) {
      const Expr& expr = *column.expr;
      const bool is_rank = expr.kind == ExprKind::row_number ||
                           (expr.kind == ExprKind::over_call && (expr.text == "RANK" || expr.text == "DENSE_RANK"));
      return is_rank && outer_->bounds.contains(column.name);
    });
    return found == columns_.end() ? nullptr : &*found;
  }

  void partition_by_correlated() {
    for (ExprPtr* expr : selected_slots()) {
      *expr = rewrite(*expr, [&](const ExprPtr& node) -> ExprPtr {
        if (!is_over(*node)) return nullptr;
        OverCall call = split_over(*node);
        std::ranges::copy(correlated_, std::back_inserter(call.window.partition_by));
        return make_over(call);
      });
    }
  }

  SqlResult<void> over() {
    if (is_expression()) partition_by_correlated();
    const ResultColumn* limited = limited_rank();
    std::map<std::string, Exprs> by_window;
    for (const ExprPtr& call : find_all(selected(), is_over)) {
      if (limited != nullptr && same_expr(*call, *limited->expr)) continue;
      Exprs& calls = by_window[to_sql(split_over(*call).window)];
      if (!contains_expr(calls, *call)) calls.push_back(call);
      HW_TRY(check_key_terms(calls, "OVER"));
    }
    if (by_window.size() > max_over_windows)
      return invalid(fmt::format("A SELECT may have at most {} different windows in OVER.", max_over_windows),
                     query_.from.position);
    for (const auto& [window, calls] : by_window) {
      HW_ASSIGN(result_, over_relation(result_, calls, std::nullopt, context_));
    }
    if (limited == nullptr) return {};
    const std::int64_t limit = outer_->bounds.at(limited->name);
    const bool is_top_n = limited->expr->kind == ExprKind::row_number && limit <= max_row_number;
    HW_ASSIGN(result_, is_top_n ? rank_relation(result_, limited->expr, limit, context_)
                                : over_relation(result_, {limited->expr}, limit, context_));
    return {};
  }

  SqlResult<void> distinct() {
    Exprs columns;
    for (const ResultColumn& column : columns_) columns.push_back(column.expr);
    for (const SortItem& item : order_)
      if (!contains_expr(columns, *item.expr))
        return invalid("With DISTINCT, ORDER BY can have only selected expressions.", item.expr->position);
    HW_ASSIGN(result_, distinct_relation(result_, columns, context_));
    return {};
  }

  // Rows that change have no order, so ORDER BY matters only with LIMIT.
  SqlResult<void> keep_first_rows() {
    if (!query_.limit) return check_sortable({.order_by = order_}, *result_, context_);
    const Position at = order_[0].expr->position;
    if (*query_.limit < 1 || (*query_.limit > max_row_number && !is_pull()))
      return invalid(fmt::format("A LIMIT that is kept up to date must be from 1 to {}.", max_row_number), at);
    const ExprPtr call = make_row_number({correlated_, order_}, at);
    if (!result_->row.find(*call)) {
      HW_ASSIGN(result_, rank_relation(result_, call, *query_.limit, context_));
      return {};
    }
    const ExprPtr limit = make_expr({.kind = ExprKind::integer_literal, .text = std::to_string(*query_.limit)});
    const ExprPtr is_kept = make_expr({.kind = ExprKind::comparison, .text = "<=", .args = {call, limit}});
    HW_ASSIGN(result_, filter_relation(result_, {is_kept}, "LIMIT", context_));
    return {};
  }

  SqlResult<void> resolve_order() {
    for (SortItem item : query_.order_by) {
      if (const ExprPtr named = selected_as(*item.expr)) {
        item.expr = named;
      } else if (is_literal(*item.expr)) {
        return invalid(
            fmt::format("A constant in ORDER BY must be the position of a column, from 1 to {}.", columns_.size()),
            item.expr->position);
      } else {
        HW_ASSIGN(item.expr, names_.resolve(item.expr, "ORDER BY"));
        if (const Exprs calls = calls_in({item.expr}, FunctionKind::table); !calls.empty())
          return invalid(fmt::format("ORDER BY cannot use the function {}.", calls[0]->text), calls[0]->position);
      }
      order_.push_back(item);
    }
    return {};
  }

  SqlResult<void> sort() {
    if (order_.empty() && !query_.limit && !query_.offset) return {};
    HW_TRY(check_sortable({.order_by = order_}, *result_, context_));
    result_ = share(above(result_, RelationNode::Sort{order_, query_.limit, query_.offset.value_or(0)}));
    return {};
  }

  const Query* written_;
  Query query_;  // gets resolved clauses
  const RelationContext& context_;
  const Enclosing* outer_;
  std::vector<Input> inputs_;
  NameScope names_{std::vector<AliasedSource>()};
  ExprPtr synthetic_key_;
  std::vector<ResultColumn> columns_;
  std::vector<SortItem> order_;
  Exprs aggregates_;
  Exprs correlated_;
  std::set<std::string> taken_;
  std::map<std::string, int> next_number_;
  RelationPtr result_;
  SubqueryPlanner subqueries_{result_, names_, context_};
};

}  // namespace

SqlResult<const OuterReferences*> find_outer_references(const Query& query, const RelationContext& context) {
  auto& known = context.outer_references->by_query;
  if (!known.contains(&query)) {
    const Enclosing outer;
    HW_ASSIGN(OuterReferences found, SelectResolver(query, context, &outer).outer_references());
    known.emplace(&query, std::move(found));
  }
  return &known.at(&query);
}

SqlResult<BoundQuery> resolve_subquery(const Query& query, const RelationContext& context, const Enclosing& outer) {
  if (query.union_all.empty()) return SelectResolver(query, context, &outer).resolve();
  const Enclosing of_branch{.is_shared = outer.is_shared};
  std::vector<BoundQuery> branches;
  HW_ASSIGN(branches.emplace_back(), SelectResolver(query, context, &of_branch).resolve());
  for (const auto& branch : query.union_all) {
    HW_ASSIGN(branches.emplace_back(), resolve_subquery(*branch, context, of_branch));
  }
  return unite(branches, context);
}

SqlResult<BoundQuery> resolve_select(const Query& query, const RelationContext& context) {
  OuterReferenceCache references;
  RelationContext outermost = context;
  outermost.outer_references = &references;
  // Without EMIT, this is a pull query on a stream, whose rows are sent only once.
  outermost.needs_stream = writes_stream(context) || (context.use == QueryUse::push && query.emit == Emit::none);
  return SelectResolver(query, outermost, nullptr).resolve();
}

}  // namespace highwater::sql
