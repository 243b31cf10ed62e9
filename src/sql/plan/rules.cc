#include "sql/plan/rules.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "sql/plan/event_time.h"
#include "sql/plan/grouping_sets.h"
#include "sql/plan/standard_relations.h"
#include "sql/types/collation.h"
#include "sql/types/interval_value.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

enum class Steps : std::uint8_t { ksql, relational };

constexpr std::string_view uses_database_type = "it uses a type or a collation of a database";

Rules ksql_rules(std::string_view cause, const StateLayout& layout) {
  Rules rules{.cause = cause, .keeps_record_keys = true, .layout = layout};
  rules.expressions.has_text_types = layout.has_text_types;
  rules.expressions.has_millisecond_times = layout.has_millisecond_times;
  rules.expressions.has_utf16_order = layout.has_utf16_order;
  rules.expressions.has_full_scales = layout.has_full_scales;
  rules.expressions.has_library_keys = std::make_shared<std::atomic<bool>>();
  if (!layout.has_text_types) rules.expressions.has_ordered_enum = std::make_shared<std::atomic<bool>>();
  return rules;
}

Rules postgres_rules(std::string_view cause, Steps steps, const StateLayout& layout) {
  Rules rules = ksql_rules(cause, layout);
  rules.keeps_record_keys = steps == Steps::ksql;
  rules.expressions.is_standard = !layout.has_ksql_expressions;
  rules.expressions.postgres_literals = !layout.has_ksql_literals;
  rules.expressions.is_postgres = !layout.has_ksql_types;
  rules.expressions.calendar_intervals = !layout.has_ksql_types && !layout.has_millisecond_intervals;
  rules.expressions.collation = usual_collation;
  return rules;
}

// The first source that comes from a database gives the default collation.
void take_from_sources(const Query& query, const Catalog& catalog, Rules& rules) {
  std::string collation;
  std::map<std::string, Type> enums;
  for (const Relation& relation : named_sources(query)) {
    const SourcePtr source = catalog.find_source(relation.name);
    if (!source) continue;
    if (collation.empty()) collation = default_collation(source->columns);
    for (const Column& column : source->columns) {
      const Type& type = scalar_of(column.type);
      if (type.database_type().name.empty()) continue;
      Type& known = enums[swap_case(type.database_type().name)];
      known = common_type(known, type.with_collation({})).value_or(known);
    }
  }
  if (!collation.empty()) rules.expressions.collation = std::move(collation);
  if (!enums.empty()) rules.expressions.enums = std::make_shared<std::map<std::string, Type>>(std::move(enums));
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
    return (column->text == "CURRENT_TIMESTAMP" || column->text == "CURRENT_DATE" || column->text == "LOCALTIMESTAMP" ||
            column->text == "LOCALTIME") &&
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
  if (has_grouping_sets(query, catalog)) return "it has grouping sets";
  if (is_standard(query.from) || std::ranges::any_of(query.joins, is_standard, &Join::right))
    return "it has TUMBLE, HOP, UNNEST or FOR SYSTEM_TIME";
  if (is_persistent && !query.order_by.empty()) return "it has ORDER BY";
  if ((is_persistent || query.emit != Emit::none) && compares_current_time(query, catalog))
    return "it filters on the current time";
  return {};
}

std::string_view standard_syntax(const Query& query, const Catalog& catalog, const StateLayout& layout) {
  const Exprs expressions = expressions_of(query);
  const auto is_standard_call = [&](const ExprPtr& expr) {
    // ksqlDB writes FILTER as a CASE in the argument.
    if (is_filtered_call(expr)) return layout.has_ksql_expressions;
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

// Whether it does more than select a column whose equal values may differ. A stream looks a key up as it is.
bool uses_spelled_column(const Query& query, const Catalog& catalog, const StateLayout& layout) {
  if (layout.has_utf16_order) return false;
  std::set<std::string_view> names;
  for (const Relation& relation : named_sources(query))
    if (const SourcePtr source = catalog.find_source(relation.name))
      for (const Column& column : source->columns)
        if (has_spellings(column.type) || is_interval_text(column.type)) names.insert(column.name);
  if (names.empty()) return false;
  Exprs used = expressions_of(query);
  for (const SelectItem& item : query.select)
    if (item.expr && item.expr->kind == ExprKind::column) std::erase(used, item.expr);
  for (const Join& join : query.joins)
    if (is_stream(query.from, catalog)) std::erase(used, join.condition);
  return std::ranges::any_of(columns_in(used), [&](const ExprPtr& column) { return names.contains(column->text); });
}

// Why ksqlDB's operators cannot run the query.
std::string_view extension_in(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                              const StateLayout& layout) {
  if ((use == QueryUse::pull || !query.session_zone.empty()) && combines_rows(query)) return "it combines rows";
  if (combines_rows(query) && uses_spelled_column(query, catalog, layout)) return uses_database_type;
  if (use == QueryUse::pull && expands_table_rows(query, catalog)) return "it calls a function that returns rows";
  const auto is_system = [&](const Relation& relation) {
    const SourcePtr source = catalog.find_source(relation.name);
    return source && source->is_system;
  };
  if (catalog.system != nullptr && std::ranges::any_of(named_sources(query), is_system)) return "it reads the catalog";
  // A view may have a NULL key, which ksqlDB's operators lack.
  if (use != QueryUse::pull && reads_view(query, catalog)) return "it reads a view";
  if (const std::string_view cause = standard_syntax(query, catalog, layout); !cause.empty()) return cause;
  // The groups of ksqlDB's operators cannot expire.
  if (state_ttl(properties) && !query.group_by.empty() && !query.window && is_stream(query.from, catalog))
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
  std::string facts;
  for (const auto& [name, fact] : layout_facts)
    if (layout.*fact) facts.append(facts.empty() ? ". Its stored state has the layout " : ", ").append(name);
  const bool is_ksql = keeps_record_keys && !expressions.is_postgres;
  return fmt::format("{}, because {}{}", is_ksql ? "ksqlDB's" : "PostgreSQL's", cause, facts);
}

Rules choose_rules(const Query& query, const Catalog& catalog, const Properties& properties, QueryUse use,
                   const Source* sink, const StateLayout& layout) {
  const bool is_view = sink != nullptr && sink->is_view;
  std::string_view cause =
      is_view ? "it is a materialized view" : extension_in(query, catalog, properties, use, layout);
  const Steps steps = cause.empty() ? Steps::ksql : Steps::relational;
  if (query.had_subquery && cause.empty()) cause = "it has a subquery";
  if (use == QueryUse::pull && cause.empty() && reads_view(query, catalog)) cause = "it reads a view";
  if (cause.empty() && query.session_zone.empty() && uses_spelled_column(query, catalog, layout))
    cause = uses_database_type;
  if (!query.session_zone.empty()) cause = "it was sent over PostgreSQL's protocol";
  Rules rules = cause.empty() ? ksql_rules("ksqlDB can run it", layout) : postgres_rules(cause, steps, layout);
  rules.is_view = is_view;
  take_from_sources(query, catalog, rules);
  rules.session_zone = query.session_zone;
  const std::string zone = query.session_zone.empty() && use != QueryUse::pull
                               ? property_or(properties, time_zone_property, "UTC")
                               : query.session_zone;
  if (!zone.empty()) rules.expressions.zone = find_session_zone(zone).value_or(TimeZone());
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
  const std::string_view cause =
      has_filter ? "it has an aggregate with a FILTER clause, and planning it under ksqlDB's rules failed"
                 : "it reads a windowed table in a way that ksqlDB refuses";
  Rules rules = postgres_rules(first.session_zone.empty() ? cause : first.cause, Steps::relational, first.layout);
  rules.session_zone = first.session_zone;
  rules.expressions.zone = first.expressions.zone;
  take_from_sources(query, catalog, rules);
  return rules;
}

Rules source_table_rules(const StateLayout& layout) {
  return {.cause = "the query only loads the topic of a SOURCE TABLE into a state store",
          .keeps_record_keys = true,
          .layout = layout};
}

ExpressionRules postgres_expression_rules() { return postgres_rules({}, Steps::relational, {}).expressions; }

}  // namespace highwater::sql
