#include "sql/plan/rules.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "sql/plan/event_time.h"
#include "sql/plan/standard_relations.h"

namespace highwater::sql {
namespace {

// What a query is. Several may hold.
struct Dialect {
  bool any = true;
  bool ksql = false;      // ksqlDB's operators run it
  bool extended = false;  // the others do
  bool view = false;
  bool standard = false;  // it is extended, or its expressions are as if it were
  bool postgres = false;  // it is a view, or comes from a client of PostgreSQL
};

template <class Flags>
struct Rule {
  bool Flags::* flag;
  bool Dialect::* applies;
  PlanVersion since;
};

// A released row never changes. For another result, add a flag and a version.
constexpr Rule<Rules> query_rules[] = {{&Rules::is_view, &Dialect::view, PlanVersion::original},
                                       {&Rules::keeps_record_keys, &Dialect::ksql, PlanVersion::original},
                                       {&Rules::has_ksql_names, &Dialect::ksql, PlanVersion::original},
                                       {&Rules::has_ksql_groups, &Dialect::ksql, PlanVersion::original},

                                       {&Rules::waits_for_delayed_rows, &Dialect::any, PlanVersion::ordered},
                                       {&Rules::retracts_exactly, &Dialect::any, PlanVersion::ordered},

                                       {&Rules::orders_on_demand, &Dialect::any, PlanVersion::standard},
                                       {&Rules::allows_for_partitioners, &Dialect::any, PlanVersion::standard},
                                       {&Rules::breaks_union_cycles, &Dialect::any, PlanVersion::standard},
                                       {&Rules::takes_other_spellings, &Dialect::any, PlanVersion::standard},
                                       {&Rules::groups_by_position, &Dialect::any, PlanVersion::standard},
                                       {&Rules::has_state_ttl, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::prefers_exactly_once, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::has_subqueries_as_values, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::explodes_tables, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::knows_event_time, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::has_time_filters, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::null_is_group, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::empty_aggregate_keeps_row, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::joins_any_inputs, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::generates_keys, &Dialect::extended, PlanVersion::standard},
                                       {&Rules::fails_pull_on_error, &Dialect::standard, PlanVersion::standard},

                                       {&Rules::defers_work, &Dialect::any, PlanVersion::postgres},
                                       {&Rules::filters_by_current_date, &Dialect::any, PlanVersion::postgres},
                                       {&Rules::empty_aggregate_has_row, &Dialect::extended, PlanVersion::postgres},
                                       {&Rules::rounds_extra_digits, &Dialect::extended, PlanVersion::postgres},
                                       {&Rules::keeps_windows, &Dialect::view, PlanVersion::postgres},
                                       {&Rules::applies_change_events, &Dialect::view, PlanVersion::postgres},
                                       {&Rules::follows_captured_rows, &Dialect::view, PlanVersion::captured},

                                       {&Rules::has_postgres_clauses, &Dialect::postgres, PlanVersion::typed},
                                       {&Rules::finds_mixed_case, &Dialect::postgres, PlanVersion::typed},
                                       {&Rules::keys_like_values, &Dialect::view, PlanVersion::typed},

                                       {&Rules::aggregates_in_order, &Dialect::postgres, PlanVersion::captured},
                                       {&Rules::has_further_clauses, &Dialect::any, PlanVersion::captured},

                                       {&Rules::types_quoted_branches, &Dialect::postgres, PlanVersion::quoted}};

constexpr Rule<ExpressionRules> expression_rules[] = {
    {&ExpressionRules::null_is_unknown, &Dialect::standard, PlanVersion::standard},
    {&ExpressionRules::fails_on_overflow, &Dialect::standard, PlanVersion::standard},
    {&ExpressionRules::standard_aggregates, &Dialect::standard, PlanVersion::standard},
    {&ExpressionRules::standard_scalars, &Dialect::standard, PlanVersion::standard},

    {&ExpressionRules::postgres_literals, &Dialect::standard, PlanVersion::postgres},
    {&ExpressionRules::coalesces_lazily, &Dialect::standard, PlanVersion::postgres},
    {&ExpressionRules::exact_decimal_means, &Dialect::standard, PlanVersion::postgres},

    {&ExpressionRules::calendar_intervals, &Dialect::postgres, PlanVersion::captured},
    {&ExpressionRules::postgres_types, &Dialect::postgres, PlanVersion::typed},
    {&ExpressionRules::postgres_functions, &Dialect::postgres, PlanVersion::typed},

    {&ExpressionRules::captured_types, &Dialect::postgres, PlanVersion::captured},
    {&ExpressionRules::orders_enums, &Dialect::any, PlanVersion::captured},

    {&ExpressionRules::subscripts_are_paths, &Dialect::postgres, PlanVersion::quoted}};

Rules rules_of(const Dialect& dialect, PlanVersion version, std::string_view cause) {
  Rules rules{.version = version, .cause = cause};
  for (const auto& [flag, applies, since] : query_rules) rules.*flag = dialect.*applies && version >= since;
  for (const auto& [flag, applies, since] : expression_rules)
    rules.expressions.*flag = dialect.*applies && version >= since;
  if (rules.expressions.orders_enums) rules.expressions.has_ordered_enum = std::make_shared<std::atomic<bool>>();
  rules.name = rules.expressions.postgres_types ? "PostgreSQL's" : dialect.standard ? "extended" : "ksqlDB's";
  if (dialect.view && !rules.expressions.postgres_types) rules.cause = "it is a view that an earlier release created";
  return rules;
}

// -- What chooses the dialect. A cause is empty if it does not apply --

template <class Test>
bool has_term(const Exprs& expressions, const Test& test) {
  return std::ranges::any_of(expressions,
                             [&](const ExprPtr& expr) { return test(expr) || has_term(expr->args, test); });
}

bool is_filtered_call(const ExprPtr& expr) {
  return expr->kind == ExprKind::aggregate_call && !split_aggregate(expr).is_distinct;
}

bool is_stream(const Relation& relation, const Catalog& catalog) {
  const SourcePtr source = catalog.find_source(relation.name);
  return source && source->kind == SourceKind::stream;
}

// Like ksqlDB, a plain join with WITHIN refuses a second equality.
bool has_further_conditions(const Join& join) {
  const auto compares_columns = [](const ExprPtr& term) {
    return term->kind == ExprKind::comparison && term->text == "=" && !columns_in({term->args[0]}).empty() &&
           !columns_in({term->args[1]}).empty();
  };
  const Exprs terms = and_terms(join.condition);
  return terms.size() != 1 && (!join.within || std::ranges::count_if(terms, compares_columns) < 2);
}

bool compares_current_time(const Query& query, const Catalog& catalog) {
  const auto is_keyword = [&](const ExprPtr& column) {
    const auto has_column = [&](const Relation& relation) {
      const SourcePtr source = catalog.find_source(relation.name);
      return source && source->find(column->text) != nullptr;
    };
    return (column->text == "CURRENT_TIMESTAMP" || column->text == "CURRENT_DATE") &&
           std::ranges::none_of(named_sources(query), has_column);
  };
  return reads_clock(query.where, catalog) || reads_clock(query.having, catalog) ||
         std::ranges::any_of(columns_in({query.where, query.having}), is_keyword);
}

std::string_view standard_clause(const Query& query, const Catalog& catalog, QueryUse use) {
  const auto is_standard = [](const Relation& it) { return it.window || it.as_of || it.unnest; };
  const bool is_persistent = use == QueryUse::persistent;
  if (!query.has_from()) return "it has no FROM";
  if (query.is_distinct) return "it has DISTINCT";
  if (is_standard(query.from) || std::ranges::any_of(query.joins, is_standard, &Join::right))
    return "it has TUMBLE, HOP, UNNEST or FOR SYSTEM_TIME";
  if (is_persistent && !query.order_by.empty()) return "it has ORDER BY";
  if ((is_persistent || query.emit != Emit::none) && compares_current_time(query, catalog))
    return "it filters on the current time";
  return {};
}

std::string_view standard_syntax(const Query& query, const Catalog& catalog, PlanVersion version) {
  const Exprs expressions = expressions_of(query);
  const auto is_standard_call = [&](const ExprPtr& expr) {
    // ksqlDB writes FILTER as a CASE in the argument.
    if (is_filtered_call(expr)) return version < PlanVersion::standard;
    return expr->kind == ExprKind::aggregate_call;
  };
  if (has_subquery(query)) return "it has a subquery or a union";
  if (has_term(expressions,
               [&](const ExprPtr& it) { return is_function_synonym(*it, catalog) || is_group_window(*it); }))
    return "it calls an aggregate or a table function that ksqlDB lacks";
  if (has_term(expressions, is_standard_call)) return "it has an aggregate with DISTINCT or FILTER";
  if (has_term(expressions, [](const ExprPtr& it) { return is_over(*it); })) return "it has OVER";
  for (const Join& join : query.joins) {
    if (has_further_conditions(join)) return "a join has no ON condition, or one with several terms combined by AND";
    if (!join.within && is_stream(query.from, catalog) && is_stream(join.right, catalog))
      return "it joins streams without WITHIN";
  }
  return {};
}

bool reads_view(const Query& query, const Catalog& catalog) {
  return std::ranges::any_of(named_sources(query), [&](const Relation& relation) {
    const SourcePtr source = catalog.find_source(relation.name);
    return source && source->is_view;
  });
}

bool combines_rows(const Query& query) {
  return !query.joins.empty() || !query.group_by.empty() ||
         !calls_in(expressions_of(query), FunctionKind::aggregate).empty();
}

// Why ksqlDB's operators cannot run the query.
std::string_view extension_in(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                              PlanVersion version) {
  if ((use == QueryUse::pull || !query.session_zone.empty()) && combines_rows(query)) return "it combines rows";
  if (use == QueryUse::pull && expands_table_rows(query, catalog)) return "it calls a function that returns rows";
  const auto is_system = [&](const Relation& relation) {
    const SourcePtr source = catalog.find_source(relation.name);
    return source && source->is_system;
  };
  if (catalog.system != nullptr && std::ranges::any_of(named_sources(query), is_system)) return "it reads the catalog";
  // A view may have a NULL key, which ksqlDB's operators lack.
  if (use != QueryUse::pull && reads_view(query, catalog)) return "it reads a view";
  if (const std::string_view cause = standard_syntax(query, catalog, version); !cause.empty()) return cause;
  // The groups of ksqlDB's operators cannot expire.
  if (version >= PlanVersion::standard && state_ttl(properties) && !query.group_by.empty() && !query.window &&
      is_stream(query.from, catalog))
    return "it uses GROUP BY with a state TTL, which ksqlDB does not support";
  return standard_clause(query, catalog, use);
}

}  // namespace

bool expands_table_rows(const Query& query, const Catalog& catalog) {
  if (query.session_zone.empty() || is_stream(query.from, catalog)) return false;
  const Exprs expressions = expressions_of(query);
  const auto returns_rows = [](const ExprPtr& it) {
    return it->kind == ExprKind::call &&
           (it->text == "GENERATE_SERIES" || it->text == "REGEXP_MATCHES" || it->text == "UNNEST");
  };
  return has_term(expressions, returns_rows) || !calls_in(expressions, FunctionKind::table).empty();
}

std::string Rules::text() const {
  return fmt::format("{}, because {} (plan version {})", name, cause, std::to_underlying(version));
}

Rules choose_rules(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                   const Source* sink, PlanVersion version) {
  if (sink != nullptr && sink->is_view)
    return rules_of({.extended = true, .view = true, .standard = true, .postgres = true}, version,
                    "it is a materialized view");
  std::string_view cause = extension_in(query, catalog, properties, use, version);
  Dialect dialect{.ksql = cause.empty(), .extended = !cause.empty(), .postgres = !query.session_zone.empty()};
  if (query.had_subquery && cause.empty()) cause = "it has a subquery";
  if (use == QueryUse::pull && cause.empty() && reads_view(query, catalog)) cause = "it reads a view";
  if (dialect.postgres) cause = "it was sent over PostgreSQL's protocol";
  dialect.standard = !cause.empty();
  Rules rules = rules_of(dialect, version, cause.empty() ? "ksqlDB can run it" : cause);
  rules.session_zone = query.session_zone;
  // Like a view, a push query computes in UTC.
  if (dialect.postgres && query.emit == Emit::none)
    rules.expressions.zone = find_session_zone(query.session_zone).value_or(TimeZone());
  return rules;
}

std::optional<Rules> second_choice(const Rules& first, const Query& query, const Catalog& catalog) {
  const auto is_windowed_result = [&](const Relation& relation) {
    const SourcePtr source = catalog.find_source(relation.name);
    return source && source->kind == SourceKind::table && source->window && source->derived;
  };
  const bool has_filter = has_term(expressions_of(query), is_filtered_call);
  if (!first.keeps_record_keys || (!has_filter && std::ranges::none_of(named_sources(query), is_windowed_result)))
    return std::nullopt;
  const bool is_postgres = !first.session_zone.empty();
  const std::string_view cause =
      has_filter ? "it has an aggregate with a FILTER clause, and planning it under ksqlDB's rules failed"
                 : "it reads a windowed table in a way that ksqlDB refuses";
  Rules rules = rules_of({.extended = true, .standard = true, .postgres = is_postgres}, first.version,
                         is_postgres ? first.cause : cause);
  rules.session_zone = first.session_zone;
  rules.expressions.zone = first.expressions.zone;
  return rules;
}

Rules source_table_rules(PlanVersion version) {
  return rules_of({.ksql = true}, version, "the query only loads the topic of a SOURCE TABLE into a state store");
}

ExpressionRules postgres_expression_rules() {
  return rules_of({.standard = true, .postgres = true}, PlanVersion::current, {}).expressions;
}

}  // namespace highwater::sql
