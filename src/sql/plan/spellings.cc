// Names from other dialects. They are no keywords or built-in functions, since stored statements may use them as names.
#include <algorithm>
#include <utility>

#include "common/foundation/base/text.h"
#include "sql/functions/system_functions.h"
#include "sql/plan/json_spellings.h"
#include "sql/plan/standard_relations.h"
#include "sql/syntax/parser.h"
#include "sql/types/interval_value.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

constexpr std::pair<std::string_view, std::string_view> function_synonyms[] = {{"ARRAY_AGG", "COLLECT_LIST"},
                                                                               {"BOOL_AND", "MIN"},
                                                                               {"BOOL_OR", "MAX"},
                                                                               {"EVERY", "MIN"},
                                                                               {"CORR", "CORRELATION"},
                                                                               {"STDDEV", "STDDEV_SAMPLE"},
                                                                               {"UNNEST", "EXPLODE"},
                                                                               {"CLOCK_TIMESTAMP", "NOW"},
                                                                               {"STATEMENT_TIMESTAMP", "NOW"},
                                                                               {"TRANSACTION_TIMESTAMP", "NOW"}};

std::string_view own_function_name(const Expr& expr, const Catalog& catalog) {
  const bool is_call =
      expr.kind == ExprKind::call || expr.kind == ExprKind::aggregate_call || expr.kind == ExprKind::over_call;
  // With ORDER BY, ARRAY_AGG is a function of its own.
  const bool is_ordered = is_call && expr.kind != ExprKind::over_call && expr.text == "ARRAY_AGG" &&
                          split_aggregate(make_expr(expr)).call->args.size() > 1;
  for (const auto& [synonym, name] : function_synonyms)
    if (is_call && !is_ordered && expr.text == synonym && !catalog.functions.contains(expr.text)) return name;
  const bool is_unmarked = expr.kind == ExprKind::call && function_kind(expr.text) == FunctionKind::aggregate &&
                           !is_reserved_function(expr.text) && !catalog.functions.contains(expr.text);
  return is_unmarked ? std::string_view(expr.text) : std::string_view();
}

// ksqlDB names the pattern first, and Flink, Spark and DuckDB the text. In the wrong order, every result is NULL.
bool has_pattern_after_text(const Expr& expr, const RelationContext& context) {
  return context.rules.is_view && expr.kind == ExprKind::call && expr.text == "REGEXP_EXTRACT" &&
         expr.args.size() >= 2 && !columns_in({expr.args[0]}).empty() && expr.args[1]->kind == ExprKind::string_literal;
}

// Null if the query's own sources have no such column. PostgreSQL folds unquoted names to lower case, so there x and
// "x" are the same. An inferred column is in upper case, but a view or a subquery spells it as its database does.
ExprPtr in_stored_case(const Expr& column, const NameScope& names, const RelationContext& context) {
  std::vector<std::string> cases{column.text};
  const std::string upper = upper_case(column.text), lower = lower_case(column.text);
  if (context.rules.expressions.is_postgres) cases.push_back(upper);
  if (!context.rules.keeps_record_keys) cases.push_back(lower == column.text ? upper : lower);
  if (context.rules.expressions.is_postgres && column.text == upper &&
      (context.use != QueryUse::persistent || context.has_postgres_columns()))
    cases.push_back(names.name_in_any_case(column.qualifier, upper));
  for (const std::string& name : cases)
    if (names.has(column.qualifier, name)) return make_column(column.qualifier, name, column.position);
  return nullptr;
}

ExprPtr respelled_column(const ExprPtr& column, const NameScope& names, const RelationContext& context) {
  if (column->qualifier.empty() ? names.covers(*column) : names.has(column->qualifier, column->text)) return column;
  // The catalog of such a query has only its sources, also those of enclosing queries.
  const auto has_column = [&](const auto& source) { return source.second->find(column->text) != nullptr; };
  if (context.catalog.system != nullptr && is_session_keyword(*column) &&
      std::ranges::none_of(context.catalog.sources, has_column))
    return make_call(column->text, {}, column->position);
  if (column->qualifier.empty() && column->text == "CURRENT_TIMESTAMP") return make_call("NOW", {}, column->position);
  if (column->qualifier.empty() && column->text == "CURRENT_DATE" && names.count("current_date") == 0)
    return cast_to(make_call("NOW", {}, column->position), TypeKind::date).value_or(column);
  if (const ExprPtr stored = in_stored_case(*column, names, context)) return stored;
  if (column->qualifier.empty() && (column->text == "LOCALTIMESTAMP" || column->text == "LOCALTIME"))
    return cast_by_name(make_call("NOW", {}, column->position), column->text == "LOCALTIME" ? "TIME" : "TIMESTAMP");
  return column;
}

// Equal expressions are computed once, but `a || b` is not CONCAT(a, b), and a day is not always 24 hours. The result
// is the qualifier that tells them apart, or nothing.
std::string distinction_of(const Expr& expr, const ExpressionRules& rules) {
  if (!rules.is_postgres || !expr.qualifier.empty()) return {};
  if (rules.calendar_intervals && fixed_interval(expr)) {
    const std::optional<Interval> interval = read_interval_text(expr.interval_text);
    std::string text;
    if (interval && !as_duration(*interval)) append_interval(text, *interval);
    return text;
  }
  if (expr.calendar_days != 0 && rules.zone.id() != "UTC") return std::to_string(expr.calendar_days) + " days";
  return expr.kind == ExprKind::call && !expr.names.empty() ? expr.names[0] : "";
}

// Only a literal keeps its months and days. Null for other expressions.
ExprPtr as_interval_literal(const Expr& expr) {
  if (expr.kind != ExprKind::cast || expr.type->name != "INTERVAL" || expr.args[0]->kind != ExprKind::string_literal)
    return nullptr;
  const SqlResult<ExprPtr> parsed = parse_expression("INTERVAL " + quote_string(expr.args[0]->text));
  if (!parsed || (*parsed)->kind != ExprKind::interval_literal) return nullptr;
  Expr interval = **parsed;
  if (!expr.type->field_names.empty()) interval.type = expr.type;
  interval.position = expr.position;
  return make_expr(std::move(interval));
}

// `x = ANY (array)`, and the functions that return rows. Null for other expressions.
ExprPtr as_array_operation(const Expr& expr, const Catalog& catalog) {
  const auto calls = [&](const Expr& call, std::string_view name) {
    return call.kind == ExprKind::call && call.text == name && !catalog.functions.contains(name);
  };
  for (const auto& [name, array] :
       {std::pair{"GENERATE_SUBSCRIPTS", "SUBSCRIPT_ARRAY"}, {"_PG_EXPANDARRAY", "NUMBERED_ARRAY"}})
    if (calls(expr, name)) return make_call("EXPLODE", {make_call(array, expr.args, expr.position)}, expr.position);
  if (expr.kind != ExprKind::comparison || expr.args[1]->args.size() != 1) return nullptr;
  const Expr& right = *expr.args[1];
  if (calls(right, "ANY") || calls(right, "SOME")) return make_any(expr.text, expr.args[0], right.args[0]);
  if (!calls(right, "ALL")) return nullptr;
  return make_operator(ExprKind::logical_not,
                       {make_any(std::string(opposite_comparison(expr.text)), expr.args[0], right.args[0])});
}

// PostgreSQL's spellings of calls with times. Null for other expressions.
ExprPtr as_time_call(const Expr& expr, const Catalog& catalog) {
  if (expr.kind != ExprKind::call || catalog.functions.contains(expr.text)) return nullptr;
  if (expr.text == "AGE" && expr.args.size() == 1)
    return make_call("AGE", {make_column("", "CURRENT_DATE"), expr.args[0]}, expr.position);
  if (expr.text != "GENERATE_SERIES" || expr.args.size() != 3) return nullptr;
  const auto is_step = [](const Expr& it) {
    return it.kind == ExprKind::interval_literal || (it.kind == ExprKind::cast && it.type->name == "INTERVAL") ||
           (it.kind == ExprKind::call && it.text == "MAKE_INTERVAL");
  };
  if (expr.args[2]->kind != ExprKind::string_literal && find_all({expr.args[2]}, is_step).empty()) return nullptr;
  return make_call("EXPLODE", {make_call("SERIES_ARRAY", expr.args, expr.position)}, expr.position);
}

// In SELECT, a series gives rows. As an argument or with a subscript, that of numbers stays ksqlDB's array.
ExprPtr with_series_as_rows(const ExprPtr& expr, const Catalog& catalog) {
  return rewrite(expr, [&](const ExprPtr& node) -> ExprPtr {
    using enum ExprKind;
    if (node->kind == call && node->text == "GENERATE_SERIES" && !catalog.functions.contains(node->text))
      return make_call("EXPLODE", {make_call("SERIES_ARRAY", node->args, node->position)}, node->position);
    const bool takes_scalars = node->kind == arithmetic || node->kind == sign || node->kind == comparison ||
                               (node->kind == cast && node->type->arguments.empty());
    return takes_scalars ? nullptr : node;
  });
}

// In SELECT, REGEXP_MATCHES gives a row for each match. UNNEST has the same result with the array of all groups.
ExprPtr with_matches_as_rows(const ExprPtr& expr, const Catalog& catalog) {
  return rewrite(expr, [&](const ExprPtr& node) -> ExprPtr {
    if (node->kind != ExprKind::call || catalog.functions.contains(node->text)) return nullptr;
    if (node->text == "UNNEST" || node->text == "EXPLODE") return node;
    if (node->text != "REGEXP_MATCHES") return nullptr;
    return make_call("EXPLODE", {make_call("REGEXP_MATCH_LIST", node->args, node->position)}, node->position);
  });
}

// Without calendar intervals, no value has months. So a part of AGE(a, b) is computed from the two times, and a series
// gets its step as months and days. Null for other expressions.
ExprPtr without_calendar_interval(const Expr& expr, const Catalog& catalog) {
  if (expr.kind != ExprKind::call || expr.args.empty()) return nullptr;
  Expr call = expr;
  const ExprPtr interval = as_interval_literal(*expr.args.back());
  const ExprPtr last = interval ? interval : expr.args.back();
  call.args.pop_back();
  if (expr.text == "DATE_PART" && last->kind == ExprKind::call && last->text == "AGE" && last->args.size() == 2 &&
      !catalog.functions.contains("AGE")) {
    call.args.insert(call.args.end(), last->args.begin(), last->args.end());
    return make_expr(std::move(call));
  }
  if (expr.text != "SERIES_ARRAY" || expr.args.size() != 3) return nullptr;
  const ExprPtr step = last->kind == ExprKind::string_literal
                           ? parse_expression("INTERVAL " + quote_string(last->text)).value_or(last)
                           : last;
  if (step->kind != ExprKind::interval_literal) return nullptr;
  const std::optional<std::int64_t> length = fixed_interval(*step);
  constexpr std::int64_t ms_per_day = 86'400'000;
  if (length && (*length % ms_per_day != 0 || *length / ms_per_day != step->calendar_days)) return nullptr;
  call.args.push_back(make_literal(ExprKind::integer_literal, length ? "0" : step->text));
  call.args.push_back(make_literal(ExprKind::integer_literal, std::to_string(length ? step->calendar_days : 0)));
  return make_expr(std::move(call));
}

// PostgreSQL finds the distinct values by sorting them. Null for other expressions.
ExprPtr with_distinct_order(const ExprPtr& expr, const Catalog& catalog) {
  if (expr->kind != ExprKind::aggregate_call || catalog.functions.contains(expr->text)) return nullptr;
  AggregateCall parts = split_aggregate(expr);
  Expr call = *parts.call;
  const bool is_unordered =
      (call.text == "ARRAY_AGG" && call.args.size() == 1) ||
      (call.text == "STRING_AGG" && call.args.size() == 2 && call.args[1]->kind != ExprKind::make_struct);
  if (!parts.is_distinct || !is_unordered) return nullptr;
  call.args.push_back(make_expr({.kind = ExprKind::make_struct, .args = {call.args[0]}, .names = {"1 ASC LAST"}}));
  parts.call = make_expr(std::move(call));
  return make_aggregate(parts);
}

// The names of a view's columns must differ, so a second COUNT keeps a generated one.
bool is_unused_name(const std::string& name, const Query& query, const NameScope& names) {
  return std::ranges::none_of(query.select, [&](const SelectItem& item) {
    if (item.kind != SelectItem::Kind::expression) return names.count(name) > 0;
    return item.alias.empty() ? item.expr->kind == ExprKind::column && item.expr->text == name : item.alias == name;
  });
}

ExprPtr respelled(const ExprPtr& expr, const NameScope& names, const RelationContext& context) {
  return rewrite(expr, [&](const ExprPtr& node) -> ExprPtr {
    if (node->kind == ExprKind::call && !node->args.empty() && node->args[0]->kind == ExprKind::interval_unit &&
        !node->args[0]->names.empty() && context.catalog.functions.contains(node->text))
      return respelled(without_time_unit(*node), names, context);
    if (node->kind == ExprKind::column) return respelled_column(node, names, context);
    if (const ExprPtr interval = context.rules.expressions.is_postgres ? as_interval_literal(*node) : nullptr)
      return respelled(interval, names, context);
    if (const ExprPtr operation =
            context.rules.expressions.is_postgres ? as_array_operation(*node, context.catalog) : nullptr)
      return respelled(operation, names, context);
    if (const ExprPtr call = context.rules.expressions.is_postgres && !context.rules.expressions.calendar_intervals
                                 ? without_calendar_interval(*node, context.catalog)
                                 : nullptr)
      return respelled(call, names, context);
    if (const ExprPtr call =
            context.rules.expressions.calendar_intervals ? as_time_call(*node, context.catalog) : nullptr)
      return respelled(call, names, context);
    if (const ExprPtr call = context.rules.expressions.is_postgres ? without_json_call(node, context.catalog) : nullptr)
      return respelled(call, names, context);
    if (const ExprPtr call = context.rules.aggregates_in_order() ? with_distinct_order(node, context.catalog) : nullptr)
      return respelled(call, names, context);
    if (std::string distinction = distinction_of(*node, context.rules.expressions); !distinction.empty()) {
      Expr marked = *node;
      marked.qualifier = std::move(distinction);
      return respelled(make_expr(std::move(marked)), names, context);
    }
    if (has_pattern_after_text(*node, context)) {
      Expr call = *node;
      std::swap(call.args[0], call.args[1]);
      return respelled(make_expr(std::move(call)), names, context);
    }
    const std::string_view name = own_function_name(*node, context.catalog);
    if (name.empty()) return nullptr;
    Expr call = *node;
    call.text = name;
    if (!is_reserved_function(name)) {  // see calls_in()
      call.kind = ExprKind::aggregate_call;
      call.names = {"ALL"};
    }
    for (ExprPtr& arg : call.args) arg = respelled(arg, names, context);
    const ExprPtr own = make_expr(std::move(call));
    const bool may_be_null = name == "COLLECT_LIST" && context.rules.expressions.is_postgres &&
                             !context.catalog.functions.contains("NULL_IF_EMPTY");
    return may_be_null ? make_call("NULL_IF_EMPTY", {own}, own->position) : own;
  });
}

}  // namespace

bool is_function_synonym(const Expr& expr, const Catalog& catalog) {
  return !own_function_name(expr, catalog).empty() || needs_json_spelling(expr, catalog);
}

ExprPtr respell(const ExprPtr& expr, const NameScope& names, const RelationContext& context) {
  return respelled(expr, names, context);
}

void respell(Query& query, const NameScope& names, const RelationContext& context) {
  const auto replace = [&](ExprPtr& expr) { expr = respelled(expr, names, context); };
  const auto with_rows = [&](const ExprPtr& expr) {
    if (!context.rules.expressions.has_captured_types()) return expr;
    return with_matches_as_rows(with_series_as_rows(expr, context.catalog), context.catalog);
  };
  // These clauses may also use the names of SELECT.
  const auto replace_unless_alias = [&](ExprPtr& expr) {
    expr = with_rows(expr);
    if (expr->kind != ExprKind::column || std::ranges::count(query.select, expr->text, &SelectItem::alias) == 0)
      replace(expr);
  };
  for (SelectItem& item : query.select) {
    const ExprPtr written = item.expr;
    item.expr = with_rows(written);
    replace(item.expr);
    if (item.kind != SelectItem::Kind::expression || !item.alias.empty() || item.expr->kind == ExprKind::column)
      continue;
    const std::string name = implicit_name(written);
    if (!is_system_column(name) &&
        (is_postgres_pull(context) || (context.has_postgres_columns() && is_unused_name(name, query, names))))
      item.alias = name;
  }
  replace(query.from.unnest);
  for (Join& join : query.joins)
    for (ExprPtr* expr : {&join.condition, &join.right.as_of, &join.right.unnest}) replace(*expr);
  replace(query.where);
  replace(query.having);
  std::ranges::for_each(query.partition_by, replace);
  for (ExprPtr& key : query.group_by) {
    // Here, a column of the input wins.
    const bool may_be_input = key->kind == ExprKind::column && !names.covers(*key) &&
                              (is_postgres_pull(context) || context.has_postgres_columns());
    if (const ExprPtr stored = may_be_input ? in_stored_case(*key, names, context) : nullptr) key = stored;
    replace_unless_alias(key);
  }
  std::ranges::for_each(query.distinct_on, replace_unless_alias);
  for (SortItem& item : query.order_by) replace_unless_alias(item.expr);
}

}  // namespace highwater::sql
