#include "sql/plan/relation.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "sql/plan/event_time.h"
#include "sql/plan/ksql_rules.h"
#include "sql/plan/standard_relations.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/padding.h"
#include "sql/types/planner_casts.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

// names[i] for each columns[i] that is one of the expressions.
Exprs renamed(const Exprs& expressions, const Exprs& columns, const Exprs& names) {
  Exprs result;
  for (std::size_t i = 0; i < columns.size(); ++i)
    if (result.size() < max_key_terms && columns[i] && contains_expr(expressions, *columns[i]))
      result.push_back(names[i]);
  return result;
}

std::optional<KeyExpressions> renamed(const KeyExpressions& key, const Exprs& columns, const Exprs& names) {
  KeyExpressions result;
  for (const Exprs& column : key)
    if (result.emplace_back(renamed(column, columns, names)).empty()) return std::nullopt;
  return result;
}

std::optional<RowWindow> renamed(std::optional<RowWindow> window, const Exprs& columns, const Exprs& names) {
  if (!window) return std::nullopt;
  window->starts = renamed(window->starts, columns, names);
  window->ends = renamed(window->ends, columns, names);
  return window->starts.empty() || window->ends.empty() ? std::nullopt : window;
}

// The bounds of one window are one column.
KeyExpressions key_of(const Exprs& expressions, const std::optional<RowWindow>& window, const RelationNode& input) {
  const bool has_window = window && determines(expressions, window->key());
  KeyExpressions key;
  std::map<const RelationNode*, std::size_t> columns;  // by the node that has added the bounds
  for (const ExprPtr& expr : expressions) {
    if (has_window && window->is_bound(*expr)) continue;
    const std::optional<WindowBound> bound = find_window_bound(input, *expr);
    const std::size_t column = bound ? columns.try_emplace(bound->windows, key.size()).first->second : key.size();
    (column < key.size() ? key[column] : key.emplace_back()).push_back(expr);
  }
  if (has_window) std::ranges::copy(window->key(), std::back_inserter(key));
  return key;
}

RowWindow window_of(const std::string& alias, SourceWindow shape, std::optional<std::int64_t> lifetime) {
  return {shape, {make_column(alias, "WINDOWSTART")}, {make_column(alias, "WINDOWEND")}, lifetime};
}

SqlResult<Type> check_aggregate(const ExprPtr& written, const RelationNode& input, const Query& query,
                                const RelationContext& context) {
  const auto [call, is_distinct, filter] =
      split_aggregate(context.rules.keeps_record_keys ? with_rowtime(written, query) : written);
  if (call->args.empty() && (is_distinct || call->text != "COUNT"))
    return invalid(call->text + " needs an argument here.", call->position);
  HW_ASSIGN(const BoundAggregate bound, bind_aggregate(*call, context.scope(input.row)));
  for (const ExprPtr& arg : written->args) HW_TRY(context.bind(arg, input));
  if (filter) HW_TRY(bind_predicate(*filter, context.scope(input.row), "FILTER"));
  if (is_distinct) {
    for (const BoundExpr& argument : bound.arguments) HW_TRY(check_key_type(argument.type(), *call->args[0]));
    if (query.window && query.window->kind == WindowKind::session)
      return invalid("DISTINCT is not available in session windows. See COLLECT_SET.", call->position);
  }
  const bool keeps_values = !context.rules.keeps_record_keys && (call->text == "MIN" || call->text == "MAX");
  if (input.changes && !bound.function->can_undo() && !keeps_values) {
    return invalid(fmt::format("{} cannot aggregate a table, because it cannot retract a changed row.", call->text),
                   call->position);
  }
  return bound.function->type();
}

// Only event time can close a window.
std::optional<ClosingWindow> closing_window(const Exprs& key, const RelationNode& input) {
  for (std::size_t i = 0; i < key.size(); ++i) {
    const std::optional<WindowBound> bound = find_window_bound(input, *key[i]);
    const std::optional<TimeSkew> skew = bound ? time_skew(input, *key[i]) : std::nullopt;
    if (!skew || !bound->lifetime) continue;
    const std::int64_t within_window = std::max<std::int64_t>(bound->size - 1 - bound->offset, 0);
    return ClosingWindow{i, bound->offset, bound->size, skew->behind - within_window};
  }
  return std::nullopt;
}

// Each group shows the least of its equal values. Null if equality_key() changes no part of the key.
SqlResult<RelationPtr> group_by_equality(const RelationPtr& input, const Query& query, const Exprs& calls,
                                         const RelationContext& context) {
  if (!context.rules.expressions.is_postgres || context.rules.keeps_record_keys || query.window) return nullptr;
  Query by_keys = query;
  Exprs columns = query.group_by, aggregates = calls;
  for (std::size_t i = 0; i < columns.size(); ++i) {
    by_keys.group_by[i] = equality_key(columns[i], *input, context);
    // A stored key has a numeric filled up.
    if (context.use != QueryUse::pull && context.rules.expressions.keeps_scales()) {
      HW_ASSIGN(const BoundExpr bound, context.bind(columns[i], *input));
      if (has_varying_scale(bound.type())) {
        HW_ASSIGN(by_keys.group_by[i], cast_to(columns[i], bound.type().with_database_type({})));
      }
    }
    if (by_keys.group_by[i] == columns[i]) continue;
    columns[i] = make_call("MIN", {columns[i]}, columns[i]->position);
    if (!contains_expr(aggregates, *columns[i])) aggregates.push_back(columns[i]);
  }
  if (columns == query.group_by) return nullptr;
  HW_ASSIGN(const RelationPtr groups, group_relation(input, by_keys, nullptr, aggregates, context));
  Exprs names = query.group_by;
  for (const ExprPtr& other : groups->row.expressions()) {
    if (contains_expr(names, *other)) continue;
    columns.push_back(other);
    names.push_back(other);
  }
  HW_ASSIGN(const RelationPtr shown, project_relation(groups, columns, names, context));
  RelationNode node = *shown;
  node.keys.push_back({.columns = key_of(query.group_by, node.window, *input), .is_stable = false});
  return share(std::move(node));
}

}  // namespace

RelationNode above(const RelationPtr& input, decltype(RelationNode::operation) operation) {
  RelationNode node = *input;
  node.operation = std::move(operation);
  node.inputs = {input};
  return node;
}

RelationPtr share(RelationNode node) { return std::make_shared<RelationNode>(std::move(node)); }

std::string tree_text(const RelationNode& node, std::size_t depth) {
  constexpr std::string_view names[] = {
      "ONE_ROW", "SOURCE",  "FILTER", "PROJECT",     "FLAT_MAP", "REKEY",    "SORT",  "JOIN",      "AGGREGATE", "RANK",
      "OVER",    "WINDOWS", "UNION",  "TIME_FILTER", "CLOCK",    "IDENTITY", "APPLY", "ITERATION", "RECURSION"};
  static_assert(std::size(names) == std::variant_size_v<decltype(node.operation)>);
  std::string out = fmt::format("{:{}}> [ {} ]\n", "", (2 * depth) + 1, names[node.operation.index()]);
  for (const RelationPtr& input : node.inputs) out += tree_text(*input, depth + 1);
  return out;
}

Scope RelationContext::scope(const Layout& row) const {
  Scope result = row.scope(catalog, properties);
  result.rules = rules.expressions;
  return result;
}

KeyExpressions RowWindow::key() const {
  if (shape.kind == WindowKind::session) return {starts, ends};
  Exprs either = starts;
  either.insert(either.end(), ends.begin(), ends.end());
  return {either};
}

bool RelationNode::is_placed_by(const Exprs& expressions) const {
  return placement && determines(expressions, *placement);
}

const RowKey* RelationNode::key_within(const Exprs& expressions) const {
  const auto found = std::ranges::find_if(
      keys, [&](const RowKey& key) { return key.is_unique && determines(expressions, key.columns); });
  return found == keys.end() ? nullptr : &*found;
}

SqlResult<BoundExpr> RelationContext::bind(const ExprPtr& expr, const RelationNode& input) const {
  HW_ASSIGN(BoundExpr bound, bind_expression(*expr, scope(input.row)));
  if (const ExprPtr clock = values_follow_clock(input, *this) ? first_clock_call(expr, input.row, catalog) : nullptr)
    return invalid("The current time cannot be used here. Compute this value in a subquery in the FROM clause.",
                   clock->position);
  const Expr* call = input.changes && !rules.keeps_record_keys ? varying_call(*expr, input, catalog) : nullptr;
  if (call == nullptr) return bound;
  return invalid(fmt::format("{} cannot be used on a table here, because its result can differ between calls, and a "
                             "changed row must be retracted with its original values.",
                             call->text),
                 call->position);
}

const Expr* varying_call(const Expr& expr, const RelationNode& input, const Catalog& catalog) {
  if (input.row.find(expr)) return nullptr;
  if (expr.kind == ExprKind::call) {
    if (const auto defined = catalog.functions.find(expr.text); defined != catalog.functions.end()) {
      if (!defined->second->is_deterministic) return &expr;
    } else if (expr.args.empty()) {
      if (const auto bound = bind_expression(expr, {}); bound && bound->constant() == nullptr) return &expr;
    }
  }
  for (const ExprPtr& arg : expr.args)
    if (const Expr* call = varying_call(*arg, input, catalog)) return call;
  return nullptr;
}

Layout with_union_types(const Layout& branch, const RelationNode& all) {
  Layout row;
  bool has_captured = false;
  for (std::size_t i = 0; i < branch.size(); ++i) {
    const std::optional<Slot> common = all.row.find(*branch.expr(i));
    const bool is_captured =
        common && (is_captured_type(common->type) || is_captured_type(branch.type(i)) || has_padding(branch.type(i)) ||
                   has_padding(common->type) ||
                   (has_text(common->type) && common->type.collation() != branch.type(i).collation()));
    row.add(branch.expr(i), is_captured ? common->type : branch.type(i));
    has_captured = has_captured || is_captured;
  }
  return has_captured ? row : branch;
}

ExprPtr equality_key(const ExprPtr& expr, const RelationNode& input, const RelationContext& context) {
  if (!context.rules.expressions.is_postgres) return expr;
  const Scope scope = context.scope(input.row);
  const SqlResult<BoundExpr> bound = bind_expression(*expr, scope);
  if (!bound || !has_spellings(bound->type())) return expr;
  return sort_expression(expr, scope).value_or(expr);
}

ExprPtr collated(const ExprPtr& expr, const std::string& collation) {
  return make_call(collate_function, {expr, make_literal(ExprKind::string_literal, collation)}, expr->position);
}

SqlResult<void> check_sortable(const RowNumber& window, const RelationNode& input, const RelationContext& context) {
  for (const ExprPtr& expr : window.partition_by) {
    HW_ASSIGN(const BoundExpr bound, context.bind(expr, input));
    HW_TRY(check_key_type(bound.type(), *expr));
  }
  for (const SortItem& item : window.order_by) {
    HW_ASSIGN(const BoundExpr bound, context.bind(item.expr, input));
    if (bound.type().is_nested() && !(context.rules.expressions.orders_arrays() && is_plain_array(bound.type())))
      return invalid(fmt::format("Values of type {} cannot be ordered.", bound.type().text()), item.expr->position);
  }
  return {};
}

SqlResult<void> check_key_terms(const Exprs& terms, std::string_view clause) {
  if (terms.size() <= max_key_terms) return {};
  return invalid(fmt::format("{} takes at most {} expressions in this query.", clause, max_key_terms),
                 terms[0]->position);
}

bool determines(const Exprs& expressions, const KeyExpressions& key) {
  const auto is_given = [&](const ExprPtr& expr) { return contains_expr(expressions, *expr); };
  return std::ranges::all_of(key, [&](const Exprs& column) { return std::ranges::any_of(column, is_given); });
}

std::optional<Expiry> expiry_of(const Exprs& key, const std::optional<RowWindow>& window) {
  if (!window || !window->lifetime) return std::nullopt;
  const Exprs bounds = window->key().back();  // a session is as old as its end
  for (std::size_t i = 0; i < key.size(); ++i)
    if (contains_expr(bounds, *key[i])) return Expiry{i, *window->lifetime};
  return std::nullopt;
}

Exprs and_terms(const ExprPtr& condition) {
  if (!condition) return {};
  if (condition->kind != ExprKind::logical_and) return {condition};
  Exprs terms = and_terms(condition->args[0]);
  std::ranges::move(and_terms(condition->args[1]), std::back_inserter(terms));
  return terms;
}

ExprPtr conjunction(std::span<const ExprPtr> terms) {
  if (terms.size() < 2) return terms.empty() ? nullptr : terms[0];
  const std::size_t half = (terms.size() + 1) / 2;
  return make_expr({.kind = ExprKind::logical_and,
                    .args = {conjunction(terms.first(half)), conjunction(terms.subspan(half))},
                    .position = terms[0]->position});
}

std::vector<Comparison> comparisons_in(const Exprs& terms) {
  std::vector<Comparison> all;
  for (const ExprPtr& term : terms) {
    if (term->kind == ExprKind::between) {
      all.push_back({">=", term->args[0], term->args[1]});
      all.push_back({"<=", term->args[0], term->args[2]});
    } else if (term->kind == ExprKind::comparison && term->text != "<>") {
      all.push_back({term->text, term->args[0], term->args[1]});
    } else {
      all.push_back({.left = term});
    }
  }
  return all;
}

SqlResult<ExprPtr> cast_to(const ExprPtr& expr, const Type& type) {
  if (type.has_microseconds()) return cast_to_time_type(expr, type);
  if (has_varying_scale(type)) return cast_to_numeric(expr, type);
  HW_ASSIGN(const TypeName name, parse_type(type.text()));
  return make_expr(
      {.kind = ExprKind::cast, .args = {expr}, .type = std::make_shared<TypeName>(name), .position = expr->position});
}

RelationPtr read_relation(const AliasedSource& from) {
  const Source& source = *from.source;
  RelationNode node{.operation = RelationNode::Read{from}, .changes = source.kind == SourceKind::table};
  node.row.add(from.alias, source.readable_columns());
  RowKey key{.is_unique = node.changes};
  for (const Column& column : source.columns_of(RecordPart::key))
    key.columns.push_back({make_column(from.alias, column.name)});
  if (source.window) {
    node.window = window_of(from.alias, *source.window, source.window_lifetime);
    std::ranges::copy(node.window->key(), std::back_inserter(key.columns));
  }
  if (!key.columns.empty()) node.keys = {key};
  return share(std::move(node));
}

SqlResult<RelationPtr> filter_relation(RelationPtr input, const Exprs& terms, std::string_view clause,
                                       const RelationContext& context) {
  Exprs rest = terms;
  if (!context.rules.keeps_record_keys) {
    HW_ASSIGN(input, time_filter_relation(input, rest, context));
  }
  const auto is_timeless = [&](const ExprPtr& term) { return !reads_clock(term, context.catalog); };
  if (conditions_follow_clock(*input, context) && !std::ranges::all_of(rest, is_timeless)) {
    // The other terms come first, so that fewer rows are stored.
    Exprs others;
    std::ranges::copy_if(rest, std::back_inserter(others), is_timeless);
    std::erase_if(rest, is_timeless);
    HW_ASSIGN(input, filter_relation(input, others, clause, context));
    HW_ASSIGN(input, clock_relation(input, rest, context));
  }
  const ExprPtr condition = conjunction(rest);
  if (!condition) return input;
  HW_TRY(bind_predicate(*condition, context.scope(input->row), clause));
  HW_TRY(context.bind(condition, *input));
  return share(above(input, RelationNode::Filter{condition, clause}));
}

SqlResult<RelationPtr> project_relation(const RelationPtr& input, const Exprs& columns, const Exprs& names,
                                        const RelationContext& context) {
  RelationNode node{.operation = RelationNode::Project{columns}, .inputs = {input}, .changes = input->changes};
  for (std::size_t i = 0; i < columns.size(); ++i) {
    Type type = TypeKind::bigint;
    if (columns[i]) {
      HW_ASSIGN(const BoundExpr bound, context.bind(columns[i], *input));
      type = bound.type();
      HW_TRY(check_column_type(type, *columns[i]));
    }
    node.row.add(names[i], type);
  }
  for (const RowKey& key : input->keys)
    if (auto kept = renamed(key.columns, columns, names))
      node.keys.push_back({std::move(*kept), key.is_unique, key.is_stable});
  if (input->placement) node.placement = renamed(*input->placement, columns, names);
  node.window = renamed(input->window, columns, names);
  return share(std::move(node));
}

SqlResult<RelationPtr> explode_relation(const RelationPtr& input, const Exprs& calls, const RelationContext& context) {
  if (input->changes && context.rules.keeps_record_keys)
    return invalid("Table functions apply only to a stream without GROUP BY.", calls[0]->position);
  RelationNode node = above(input, RelationNode::Explode{calls});
  for (const ExprPtr& call : calls) {
    for (const ExprPtr& arg : call->args) HW_TRY(check_scalar(arg, "an argument of " + call->text));
    HW_ASSIGN(const BoundExpr rows, bind_table_function(*call, context.scope(input->row)));
    for (const ExprPtr& arg : call->args) HW_TRY(context.bind(arg, *input));
    node.row.add(call, rows.type().element());
  }
  for (RowKey& key : node.keys) key.is_unique = false;
  return share(std::move(node));
}

SqlResult<RelationPtr> group_relation(const RelationPtr& input, const Query& query, const Query* written,
                                      const Exprs& calls, const RelationContext& context) {
  if (!context.rules.keeps_record_keys) HW_TRY(check_key_terms(query.group_by, "GROUP BY"));
  if (SqlResult<RelationPtr> groups = group_by_equality(input, query, calls, context); !groups || *groups)
    return groups;
  RelationNode::Group group{query.group_by, calls, query.window, query.emit == Emit::final, {}, written};
  group.drops_null_keys = !context.rules.null_is_group();
  if (!query.window && context.use != QueryUse::pull) {
    if (group.is_final || context.needs_stream) group.closing = closing_window(group.key, *input);
    if (group.is_final && !group.closing) {
      return invalid(
          "EMIT FINAL needs GROUP BY a window of a stream's event time: ROWTIME, or the column that WITH "
          "(TIMESTAMP=...) names.",
          query.from.position);
    }
    group.is_final = group.closing.has_value();
  }
  // In ksqlDB, final windows are a table too.
  RelationNode node{.inputs = {input},
                    .changes = context.use != QueryUse::pull && (!group.is_final || context.rules.keeps_record_keys)};
  if (const auto& window = input->window; window && !query.window && determines(group.key, window->key())) {
    for (const Exprs& bound : {window->starts, window->ends})
      for (const ExprPtr& expr : bound)
        if (!contains_expr(group.key, *expr)) group.key.push_back(expr);
    node.window = window;
  }
  if (!query.window && (node.window || !input->window)) group.expiry = expiry_of(group.key, *input);
  for (const ExprPtr& expr : group.key) {
    HW_ASSIGN(const BoundExpr bound, context.bind(expr, *input));
    HW_TRY(check_key_type(bound.type(), *expr));
    node.row.add(expr, bound.type());
  }
  for (const ExprPtr& call : calls) {
    HW_ASSIGN(const Type type, check_aggregate(call, *input, query, context));
    node.row.add(call, type);
  }
  RowKey key{key_of(group.key, node.window, *input)};
  node.placement = input->is_placed_by(group.key) ? renamed(*input->placement, group.key, group.key) : key.columns;
  if (const auto& window = query.window) {
    if (input->changes) {
      return invalid("WINDOW applies only to a stream. For a table, write FROM TUMBLE(name, time, INTERVAL '1' HOUR).",
                     window->position);
    }
    node.row.add(query.from.alias, {{"WINDOWSTART", TypeKind::bigint}, {"WINDOWEND", TypeKind::bigint}});
    node.window = window_of(query.from.alias, {window->kind, window->kind == WindowKind::session ? 0 : window->size},
                            window_lifetime(*window, query.emit));
    std::ranges::copy(node.window->key(), std::back_inserter(key.columns));
  }
  node.keys = {key};
  node.operation = std::move(group);
  return share(std::move(node));
}

SqlResult<RelationPtr> rank_relation(const RelationPtr& input, const ExprPtr& call, std::int64_t limit,
                                     const RelationContext& context) {
  HW_TRY(check_key_terms(call->args, "OVER"));
  RelationNode::Rank rank{split_row_number(*call), limit};
  const auto& [partition, order] = rank.order;
  HW_TRY(check_sortable(rank.order, *input, context));
  const auto is_time = [&](const Expr& expr) {
    return (expr.kind == ExprKind::column && expr.text == "ROWTIME" && input->row.count_columns("ROWTIME") == 1) ||
           (context.rules.knows_event_time() && is_event_time(*input, expr));
  };
  const bool by_time = order.empty() || (order.size() == 1 && !order[0].descends && is_time(*order[0].expr));
  rank.keeps_first = by_time && limit == 1 && !input->changes && context.needs_stream;
  rank.expiry = expiry_of(partition, *input);
  RelationNode node = above(input, rank);
  node.row.add(call, TypeKind::bigint);
  node.changes = !rank.keeps_first && context.use != QueryUse::pull;
  RowKey key{key_of(partition, input->window, *input)};
  if (!input->is_placed_by(partition)) node.placement = key.columns;
  node.keys.clear();
  if (limit == 1) node.keys.push_back(key);
  key.columns.push_back({call});
  node.keys.push_back(key);
  for (const RowKey& other : input->keys)
    if (other.is_unique) node.keys.push_back({.columns = other.columns, .is_stable = false});
  if (node.window && !rank.expiry) node.window->lifetime.reset();
  return share(std::move(node));
}

}  // namespace highwater::sql
