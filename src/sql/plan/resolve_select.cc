// The binder: arranges the clauses of one SELECT as relational operators, above those of its FromClause.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "common/foundation/base/whole_number.h"
#include "sql/plan/grouping_sets.h"
#include "sql/plan/ksql_rules.h"
#include "sql/plan/select_list.h"
#include "sql/syntax/rows.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_over_windows = 8;

SqlResult<void> check_single_value(const ExprPtr& key, std::string_view clause) {
  const Exprs calls = calls_in({key}, FunctionKind::table);
  if (calls.empty()) return {};
  return unsupported(fmt::format("A function that returns rows, such as GENERATE_SERIES or EXPLODE, is not supported "
                                 "in {}. Call it in a subquery.",
                                 clause),
                     calls[0]->position);
}

class SelectResolver {
 public:
  // `outer` is null for the outermost SELECT.
  SelectResolver(const Query& query, const RelationContext& context, const Enclosing* outer)
      : written_(outer != nullptr && outer->is_shared ? &query : nullptr),
        query_(query),
        context_(context),
        outer_(outer) {
    if (query_.offset == 0 && !is_pull()) query_.offset.reset();
  }

  SqlResult<OuterReferences> outer_references() {
    HW_TRY(from_.add_inputs());
    OuterReferences found{query_};
    // These may name a result, or a column that the query creates.
    Query clauses = query_;
    const auto is_name = [](const ExprPtr& expr) { return expr->kind == ExprKind::column && expr->qualifier.empty(); };
    std::erase_if(clauses.group_by, is_name);
    std::erase_if(clauses.distinct_on, [&](const ExprPtr& key) {
      return is_name(key) && std::ranges::count(query_.select, key->text, &SelectItem::alias) > 0;
    });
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
    if (has_grouping_sets(query_, context_.catalog)) {
      HW_ASSIGN(sets_, take_grouping_sets(query_.group_by, context_.catalog));
    }
    HW_TRY(from_.add_inputs());
    HW_TRY(check_query_clauses());
    HW_TRY(from_.join());
    add_window_names();
    HW_TRY(resolve_keys(names_, "PARTITION BY", query_.partition_by));
    HW_ASSIGN(columns_, resolve_select_list(query_, from_, names_, result_->row, context_, outer_));
    for (const ResultColumn& column : std::span(columns_).last(outer_ != nullptr ? outer_->correlated.size() : 0))
      correlated_.push_back(column.expr);
    if (sorts()) HW_TRY(resolve_order());
    HW_TRY(resolve_distinct_keys());
    HW_TRY(group());
    for (ExprPtr* expr : selected_slots()) {
      HW_ASSIGN(*expr, subqueries_.value(*expr));
    }
    HW_TRY(partition());
    HW_TRY(follow_clock(calls_in(selected(), FunctionKind::table), selected_slots()));
    if (const Exprs calls = calls_in(selected(), FunctionKind::table); !calls.empty()) {
      // PostgreSQL would choose the first row before it calls the function.
      if (!distinct_keys_.empty() && !query_.order_by.empty() && calls_in(distinct_keys_, FunctionKind::table).empty())
        return unsupported(
            "With DISTINCT ON, a function that returns rows is not supported in SELECT. Call it in FROM.",
            calls[0]->position);
      HW_ASSIGN(result_, explode_relation(result_, calls, context_));
    }
    HW_TRY(follow_clock(find_all(selected(), is_over), selected_slots()));
    HW_TRY(over());
    if (outer_ == nullptr || !outer_->computes_value) HW_TRY(follow_clock(selected(), selected_slots()));
    if (query_.is_distinct) HW_TRY(distinct_keys_.empty() ? distinct() : distinct_on());
    if (sorts()) HW_TRY(is_pull() && correlated_.empty() ? sort() : keep_first_rows());
    return BoundQuery{result_, {.query = query_, .aggregates = aggregates_, .columns = columns_}, context_.rules};
  }

 private:
  bool is_pull() const { return context_.use == QueryUse::pull; }
  bool is_persistent() const { return context_.use == QueryUse::persistent; }
  // Otherwise the server applies ORDER BY and LIMIT to the rows that it sends.
  bool sorts() const { return context_.use != QueryUse::push || outer_ != nullptr; }

  bool is_expression() const { return outer_ != nullptr && outer_->is_expression; }

  void add_window_names() {
    if (!query_.window) return;
    for (const char* bound : {"WINDOWSTART", "WINDOWEND"}) names_.add(query_.from.alias, bound);
  }

  SqlResult<void> check_query_clauses() const {
    const Position at = query_.from.position;
    if (outer_ != nullptr && (!is_pull() || !outer_->correlated.empty()) &&
        (query_.offset || (query_.limit && query_.order_by.empty())))
      return unsupported("In this subquery, LIMIT needs ORDER BY, and OFFSET is not supported. Use ROW_NUMBER().", at);
    if (is_persistent() && outer_ == nullptr && context_.needs_stream && !query_.order_by.empty())
      return invalid("A stream cannot have ORDER BY, because it never ends.", query_.order_by[0].expr->position);
    if (query_.emit == Emit::final && !query_.window && (context_.rules.keeps_record_keys || is_pull()))
      return invalid("EMIT FINAL needs a windowed aggregation.", at);
    HW_TRY(check_result_clauses(query_, context_.use));
    return query_.window ? check_window(*query_.window) : SqlResult<void>();
  }

  // The columns of the result, and those that only ORDER BY or DISTINCT ON needs.
  Exprs selected() const {
    Exprs all;
    for (const ResultColumn& column : columns_) all.push_back(column.expr);
    for (const SortItem& item : order_) all.push_back(item.expr);
    all.insert(all.end(), distinct_keys_.begin(), distinct_keys_.end());
    return all;
  }

  std::vector<ExprPtr*> selected_slots() {
    std::vector<ExprPtr*> slots;
    for (ResultColumn& column : columns_) slots.push_back(&column.expr);
    for (SortItem& item : order_) slots.push_back(&item.expr);
    for (ExprPtr& key : distinct_keys_) slots.push_back(&key);
    return slots;
  }

  SqlResult<void> follow_clock(const Exprs& parts, const std::vector<ExprPtr*>& uses) {
    if (!values_follow_clock(*result_, context_)) return {};
    HW_ASSIGN(result_, clock_relation(result_, parts, uses, context_));
    return {};
  }

  // The selected expression that has this position or name, or null.
  ExprPtr selected_as(const Expr& expr) const {
    if (expr.kind == ExprKind::integer_literal) {
      const std::size_t number = whole_number<std::size_t>(expr.text).value_or(0);
      return number >= 1 && number <= columns_.size() ? columns_[number - 1].expr : nullptr;
    }
    if (expr.kind != ExprKind::column || !expr.qualifier.empty()) return nullptr;
    auto named = std::ranges::find(columns_, expr.text, &ResultColumn::name);
    if (named == columns_.end())
      named = std::ranges::find_if(columns_, [&](const ResultColumn& column) {
        return column.expr->kind == ExprKind::column && column.expr->text == expr.text &&
               column.name == from_.spelling(*column.expr);
      });
    return named == columns_.end() ? nullptr : named->expr;
  }

  // A column of the input wins over a name of SELECT. In ksqlDB, a number is a constant that puts all rows into one
  // group, and so it remains unless it names an expression that would otherwise lack its group.
  SqlResult<void> resolve_groups() {
    const Exprs results = selected();
    for (ExprPtr& key : query_.group_by) {
      const ExprPtr named = selected_as(*key);
      const bool is_written = !named || (key->kind == ExprKind::column && names_.count(key->text) == 1);
      if (context_.rules.expressions.is_postgres) HW_TRY(check_single_value(is_written ? key : named, "GROUP BY"));
      if (is_written) continue;
      const auto is_named = [&](const ExprPtr& other) {
        return same_expr(*names_.resolve(other, "").value_or(other), *named);
      };
      const bool is_constant = is_literal(*key) && (contains_expr(results, *key) || !check_scalar(named, "") ||
                                                    std::ranges::any_of(query_.group_by, is_named));
      if (!is_constant) key = named;
    }
    if (!sets_.empty()) return resolve_keys_of_sets();
    if (context_.rules.expressions.is_postgres) {
      std::set<std::string> seen;
      std::erase_if(query_.group_by, [&](const ExprPtr& key) {
        return !seen.insert(to_sql(*names_.resolve(key, "").value_or(key))).second;
      });
    }
    return resolve_keys(names_, "GROUP BY", query_.group_by);
  }

  // One by one, since a key may be repeated.
  SqlResult<void> resolve_keys_of_sets() {
    if (query_.window || query_.emit == Emit::final || !correlated_.empty() ||
        !find_all(query_.group_by, is_group_window).empty())
      return unsupported(
          "ROLLUP, CUBE and GROUPING SETS are not supported with windows, or in a subquery that reads the outer row.",
          query_.from.position);
    for (ExprPtr& key : query_.group_by) {
      Exprs one{key};
      HW_TRY(resolve_keys(names_, "GROUP BY", one));
      key = one[0];
    }
    return {};
  }

  SqlResult<void> group_by_sets(const std::vector<ExprPtr*>& uses) {
    HW_ASSIGN(result_, grouping_sets_relation(result_, query_.group_by, sets_, aggregates_, context_));
    for (ExprPtr* use : uses) {
      HW_ASSIGN(*use, without_grouping_calls(*use, query_.group_by, sets_, context_.catalog));
      if (*use) HW_TRY(check_grouped(*use));
    }
    return subqueries_.filter(and_terms(query_.having), "HAVING");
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

  // What is computed before the rows are grouped: the aggregates and the keys. Adds the latter to `uses`.
  Exprs grouped_parts(std::vector<ExprPtr*>& uses) {
    Exprs results = selected();
    if (query_.having) results.push_back(query_.having);
    Exprs parts = calls_in(results, FunctionKind::aggregate);
    for (ExprPtr& key : query_.group_by) {
      parts.push_back(key);
      uses.push_back(&key);
    }
    return parts;
  }

  SqlResult<void> follow_clock_in_groups(std::vector<ExprPtr*> uses) {
    const Exprs parts = grouped_parts(uses);
    return follow_clock(parts, uses);
  }

  SqlResult<void> join_grouped_subqueries(std::vector<ExprPtr*> uses) {
    for (const ExprPtr& part : grouped_parts(uses)) {
      if (!contains_subquery(part)) continue;
      HW_ASSIGN(const ExprPtr joined, subqueries_.value(part));
      for (ExprPtr* use : uses)
        *use = rewrite(*use, [&](const ExprPtr& node) { return same_expr(*node, *part) ? joined : nullptr; });
    }
    return {};
  }

  // A group by the primary key of a table has one value of each of its columns.
  void group_by_determined_columns(const Exprs& results) {
    const auto is_known = [&](const Expr& expr) {
      return contains_expr(aggregates_, expr) || contains_expr(query_.group_by, expr);
    };
    const Exprs parts = find_all(results, [&](const Expr& it) { return it.kind == ExprKind::column || is_known(it); });
    for (const FromClause::Input& input : from_.inputs()) {
      const auto* read = input.relation ? std::get_if<RelationNode::Read>(&input.relation->operation) : nullptr;
      if (read == nullptr || read->from.source->kind != SourceKind::table || read->from.source->window ||
          read->from.source->is_system)
        continue;
      const auto is_grouped = [&](const Column& key) { return is_known(*make_column(input.alias, key.name)); };
      if (!std::ranges::all_of(read->from.source->columns_of(RecordPart::key), is_grouped)) continue;
      for (const ExprPtr& part : parts)
        if (part->qualifier == input.alias && !is_known(*part)) query_.group_by.push_back(part);
    }
  }

  SqlResult<RelationPtr> group_rows() const {
    Query grouped = query_;
    for (const ExprPtr& key : is_expression() ? correlated_ : Exprs())
      if (!contains_expr(grouped.group_by, *key)) grouped.group_by.push_back(key);
    HW_ASSIGN(RelationPtr groups, group_relation(result_, grouped, written_, aggregates_, context_));
    if (!is_expression() || !outer_->domain || !query_.group_by.empty() || query_.window) return groups;
    return add_empty_groups(groups, outer_->domain, aggregates_, context_);
  }

  ExprPtr with_counted_keys(const ExprPtr& expr) const {
    return rewrite(expr, [&](const ExprPtr& node) -> ExprPtr {
      if (node->kind != ExprKind::aggregate_call || node->text != "COUNT") return nullptr;
      AggregateCall parts = split_aggregate(node);
      if (!parts.is_distinct || parts.call->args.size() != 1) return nullptr;
      const ExprPtr& counted = parts.call->args[0];
      const bool is_row =
          counted->kind == ExprKind::make_struct && std::ranges::count(counted->names, row_field_name(0)) > 0;
      const ExprPtr key = rewrite(counted, [&](const ExprPtr& part) {
        return is_row && part == counted ? nullptr : equality_key(part, *result_, context_);
      });
      if (key == counted) return nullptr;
      parts.call = make_call("COUNT", {key}, node->position);
      return make_aggregate(parts);
    });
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
    HW_TRY(follow_clock_in_groups(uses));
    for (ExprPtr* expr : uses)
      if (*expr && context_.rules.expressions.is_postgres) *expr = with_counted_keys(*expr);
    Exprs results = selected();
    if (query_.having) results.push_back(query_.having);
    aggregates_ = calls_in(results, FunctionKind::aggregate);
    if (query_.group_by.empty() && sets_.empty() && (aggregates_.empty() || context_.rules.keeps_record_keys)) {
      if (query_.having) return invalid("HAVING needs a GROUP BY clause.", query_.having->position);
      if (query_.window) return invalid("WINDOW needs a GROUP BY clause or an aggregate.", query_.window->position);
    }
    for (const ExprPtr& call : aggregates_) {
      for (const ExprPtr& arg : call->args) HW_TRY(check_scalar(arg, "an argument of " + call->text));
      // By the standard, it would aggregate the outer rows.
      if (has_outer_value(call) && columns_in({call}).empty())
        return invalid("An aggregate in a subquery cannot refer only to columns of the outer query.", call->position);
    }
    if (context_.rules.keeps_record_keys) HW_TRY(check_ksql_groups(query_, results, *result_, context_));
    if (!sets_.empty()) return group_by_sets(uses);
    if (query_.group_by.empty() && aggregates_.empty()) return {};
    for (const ExprPtr& column : columns_in(query_.group_by)) {
      if (query_.window && is_window_bound(column->text))
        return invalid(fmt::format("A query with WINDOW cannot group by {}.", column->text), column->position);
    }
    // A pull query over HTTP is refused, as in ksqlDB.
    if (context_.rules.expressions.is_postgres && (context_.use != QueryUse::pull || is_postgres_pull(context_)))
      group_by_determined_columns(results);
    HW_ASSIGN(result_, group_rows());
    for (const ExprPtr& expr : results) HW_TRY(check_grouped(expr));
    return subqueries_.filter(and_terms(query_.having), "HAVING");
  }

  // Outside ksqlDB's dialect, later operators place rows as they need, so this only chooses the key of the result.
  SqlResult<void> partition() {
    if (query_.partition_by.empty()) return {};
    if (result_->changes || !query_.group_by.empty())
      return invalid("PARTITION BY applies only to a stream without GROUP BY.", query_.partition_by[0]->position);
    const Exprs key = partition_key(query_);
    auto relation = std::make_shared<RelationNode>(*result_);
    if (context_.rules.keeps_record_keys) {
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
    if (outer_ == nullptr || query_.limit || query_.offset || !distinct_keys_.empty()) return nullptr;
    const auto found = std::ranges::find_if(columns_, [&](const ResultColumn& column) {
      const Expr& expr = *column.expr;
      const bool is_rank = expr.kind == ExprKind::row_number ||
                           (expr.kind == ExprKind::over_call && (expr.text == "RANK" || expr.text == "DENSE_RANK"));
      return is_rank && outer_->bounds.contains(column.name);
    });
    return found == columns_.end() ? nullptr : &*found;
  }

  // In a correlated subquery, each outer row has its own partitions.
  void complete_partitions() {
    for (ExprPtr* expr : selected_slots()) {
      *expr = rewrite(*expr, [&](const ExprPtr& node) -> ExprPtr {
        if (!is_over(*node)) return nullptr;
        OverCall call = split_over(*node);
        const Exprs written = call.window.partition_by;
        for (ExprPtr& key : call.window.partition_by) key = equality_key(key, *result_, context_);
        if (is_expression()) std::ranges::copy(correlated_keys(), std::back_inserter(call.window.partition_by));
        return is_expression() || call.window.partition_by != written ? make_over(call) : node;
      });
    }
  }

  SqlResult<void> over() {
    if (is_expression() || context_.rules.expressions.is_postgres) complete_partitions();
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

  // An outer row meets all rows with an equal value, however that is spelled. A domain has each spelling by itself,
  // and so do the stores of earlier layouts.
  Exprs correlated_keys() const {
    Exprs keys = correlated_;
    if (keys.empty() || outer_->domain || context_.rules.layout.has_millisecond_times) return keys;
    for (ExprPtr& key : keys) key = equality_key(key, *result_, context_);
    return keys;
  }

  // Keeps the first row of each key, in the order of the rest of ORDER BY.
  SqlResult<void> distinct_on() {
    RowNumber first{correlated_keys(), order_};
    for (const ExprPtr& key : distinct_keys_)
      if (!contains_expr(correlated_, *key)) first.partition_by.push_back(equality_key(key, *result_, context_));
    std::erase_if(first.order_by, [&](const SortItem& item) { return contains_expr(distinct_keys_, *item.expr); });
    return keep_ranks(make_row_number(first, query_.distinct_on[0]->position), 1);
  }

  // Rows that change have no order, so ORDER BY matters only with LIMIT.
  SqlResult<void> keep_first_rows() {
    if (!query_.limit) return check_sortable({.order_by = order_}, *result_, context_);
    const Position at = order_[0].expr->position;
    if (*query_.limit < 1 || (*query_.limit > max_row_number && !is_pull()))
      return invalid(fmt::format("The LIMIT of a continuously updated result must be from 1 to {}.", max_row_number),
                     at);
    return keep_ranks(make_row_number({correlated_keys(), order_}, at), *query_.limit);
  }

  SqlResult<void> keep_ranks(const ExprPtr& row_number, std::int64_t limit) {
    if (!result_->row.find(*row_number)) {
      HW_ASSIGN(result_, rank_relation(result_, row_number, limit, context_));
      return {};
    }
    const ExprPtr last = make_literal(ExprKind::integer_literal, std::to_string(limit));
    const ExprPtr is_kept = make_expr({.kind = ExprKind::comparison, .text = "<=", .args = {row_number, last}});
    HW_ASSIGN(result_, filter_relation(result_, {is_kept}, "LIMIT", context_));
    return {};
  }

  SqlResult<ExprPtr> resolve_sort_key(const ExprPtr& written, std::string_view clause) const {
    if (ExprPtr named = selected_as(*written)) return named;
    if (is_literal(*written))
      return invalid(
          fmt::format("A constant in {} must be the position of a column, from 1 to {}.", clause, columns_.size()),
          written->position);
    HW_ASSIGN(ExprPtr resolved, names_.resolve(written, clause));
    HW_TRY(check_single_value(resolved, clause));
    return resolved;
  }

  SqlResult<void> resolve_order() {
    for (SortItem item : query_.order_by) {
      HW_ASSIGN(item.expr, resolve_sort_key(item.expr, "ORDER BY"));
      order_.push_back(item);
    }
    return {};
  }

  SqlResult<void> resolve_distinct_keys() {
    if (query_.distinct_on.empty()) return {};
    const Position at = query_.distinct_on[0]->position;
    HW_TRY(check_key_terms(query_.distinct_on, "DISTINCT ON"));
    for (const ExprPtr& written : query_.distinct_on) {
      HW_ASSIGN(const ExprPtr key, resolve_sort_key(written, "DISTINCT ON"));
      if (!contains_expr(distinct_keys_, *key)) distinct_keys_.push_back(key);
    }
    Exprs unsorted = distinct_keys_;
    for (const SortItem& item : order_) {
      if (!unsorted.empty() && !contains_expr(distinct_keys_, *item.expr))
        return invalid("ORDER BY must begin with the expressions of DISTINCT ON.", at);
      std::erase_if(unsorted, [&](const ExprPtr& key) { return same_expr(*key, *item.expr); });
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
  NameScope names_{{}, context_.enclosing};
  std::vector<ResultColumn> columns_;
  std::vector<SortItem> order_;
  Exprs distinct_keys_;
  Exprs aggregates_;
  GroupingSets sets_;  // none for a plain GROUP BY
  Exprs correlated_;
  RelationPtr result_;
  SubqueryPlanner subqueries_{result_, names_, context_};
  FromClause from_{query_, context_, outer_, names_, result_, subqueries_};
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
  const Enclosing of_branch{.is_shared = outer.is_shared, .is_branch = true};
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
  outermost.outermost = &query;
  // Without EMIT, this is a pull query on a stream, whose rows are sent only once.
  outermost.needs_stream = writes_stream(context) || (context.use == QueryUse::push && query.emit == Emit::none);
  return SelectResolver(query, outermost, nullptr).resolve();
}

}  // namespace highwater::sql
