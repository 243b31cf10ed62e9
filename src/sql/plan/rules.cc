#include "sql/plan/rules.h"

#include <algorithm>

#include "sql/plan/standard_relations.h"

namespace highwater::sql {
namespace {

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

bool has_standard_clauses(const Query& query, const Catalog& catalog, QueryUse use) {
  const auto is_standard = [](const Relation& it) { return it.window || it.as_of || it.unnest; };
  const bool is_persistent = use == QueryUse::persistent;
  return !query.has_from() || query.is_distinct || is_standard(query.from) ||
         std::ranges::any_of(query.joins, is_standard, &Join::right) || (is_persistent && !query.order_by.empty()) ||
         ((is_persistent || query.emit != Emit::none) && compares_current_time(query, catalog));
}

bool has_standard_syntax(const Query& query, const Catalog& catalog, PlanVersion version) {
  const auto is_standard = [&](const ExprPtr& expr) {
    if (is_function_synonym(*expr, catalog) || is_group_window(*expr)) return true;
    // ksqlDB writes FILTER as a CASE in the argument.
    if (is_filtered_call(expr)) return version < PlanVersion::standard;
    return expr->kind == ExprKind::aggregate_call || is_over(*expr);
  };
  if (has_subquery(query) || has_term(expressions_of(query), is_standard)) return true;
  return std::ranges::any_of(query.joins, [&](const Join& join) {
    return has_further_conditions(join) ||
           (!join.within && is_stream(query.from, catalog) && is_stream(join.right, catalog));
  });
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

}  // namespace

Rules choose_rules(const Query& query, const Catalog& catalog, QueryUse use, const Source* sink, PlanVersion version) {
  const bool is_view = sink != nullptr && sink->is_view;
  // A view may have a NULL key, which ksqlDB's operators lack.
  const bool is_beyond_ksql = use == QueryUse::pull ? combines_rows(query) : is_view || reads_view(query, catalog);
  const bool is_standard = has_standard_syntax(query, catalog, version) || has_standard_clauses(query, catalog, use);
  // To a pull query, a view is a stored subquery.
  const bool had_subquery = query.had_subquery || (use == QueryUse::pull && reads_view(query, catalog));
  return {version, !is_beyond_ksql && !is_standard, is_view, had_subquery};
}

bool may_be_standard(const Query& query, const Catalog& catalog) {
  const auto is_windowed_result = [&](const Relation& relation) {
    const SourcePtr source = catalog.find_source(relation.name);
    return source && source->kind == SourceKind::table && source->window && source->derived;
  };
  return has_term(expressions_of(query), is_filtered_call) ||
         std::ranges::any_of(named_sources(query), is_windowed_result);
}

}  // namespace highwater::sql
