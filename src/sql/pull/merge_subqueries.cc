#include "sql/pull/merge_subqueries.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "sql/plan/standard_relations.h"
#include "sql/pull/pull_plan.h"
#include "sql/pull/sorted_rows.h"
#include "sql/syntax/parser.h"

namespace highwater::sql {
namespace {

// Each level could multiply the size of the expressions.
constexpr std::size_t max_merged_terms = 100'000;

std::size_t count_terms(const Expr& expr) {
  std::size_t count = 1;
  for (const ExprPtr& arg : expr.args) count += count_terms(*arg);
  return count;
}

// Replaces the columns of a subquery by their expressions.
class Substitution {
 public:
  explicit Substitution(const Analysis& inner) : alias_(inner.sources[0].alias) {
    for (const ResultColumn& column : inner.columns) columns_[column.name] = {column.expr, count_terms(*column.expr)};
  }

  SqlResult<ExprPtr> apply(const ExprPtr& expr) {
    if (expr->kind == ExprKind::column) {
      const auto found = columns_.find(expr->text);
      if (found == columns_.end()) return make_column(alias_, expr->text, expr->position);  // ROWTIME or the like
      terms_ += found->second.second - 1;
      return found->second.first;
    }
    Expr copy = *expr;
    for (ExprPtr& arg : copy.args) {
      HW_ASSIGN(arg, apply(arg));
    }
    ExprPtr result = make_expr(std::move(copy));
    if (result->depth <= max_expression_depth) return result;
    return too_large(expr->position);
  }

  SqlResult<void> check_size() const {
    if (terms_ <= max_merged_terms) return {};
    return too_large({});
  }

 private:
  static std::unexpected<Error> too_large(Position at) {
    return invalid(fmt::format("The subqueries of a pull query may expand to at most {} terms in {} levels.",
                               max_merged_terms, max_expression_depth),
                   at);
  }

  std::string alias_;
  std::map<std::string, std::pair<ExprPtr, std::size_t>> columns_;
  std::size_t terms_ = 0;
};

bool repeats_rows(const Query& query, const Catalog& catalog) {
  const Exprs expressions = own_expressions(query);
  const auto is_unnest = [&](const Expr& it) { return it.text == "UNNEST" && is_function_synonym(it, catalog); };
  return !calls_in(expressions, FunctionKind::table).empty() || !find_all(expressions, is_unnest).empty();
}

SqlResult<void> check_mergeable(const Query& subquery, const Catalog& catalog) {
  if (subquery.order_by.empty() && !subquery.limit && !subquery.offset && subquery.emit != Emit::final &&
      !repeats_rows(subquery, catalog))
    return {};
  return invalid(
      "A subquery of a pull query on a stream can only filter and project. Add EMIT CHANGES for a push query.",
      subquery.from.position);
}

SqlResult<Analysis> analyze_pull(const Query& query, const Catalog& catalog) {
  HW_ASSIGN(BoundQuery bound, bind_query(query, catalog, {}, QueryUse::pull));
  return std::move(bound.analysis);
}

// The subquery's result, as the query around it sees it.
SqlResult<SourcePtr> describe_result(const Analysis& inner, const Catalog& catalog) {
  const RelationPtr input = read_relation(inner.sources[0]);
  const auto result = std::make_shared<Source>();
  result->window = inner.sources[0].source->window;
  Scope scope = input->row.scope(catalog);
  if (!inner.query.session_zone.empty()) scope.rules = postgres_expression_rules();
  for (const ResultColumn& column : inner.columns) {
    HW_ASSIGN(const BoundExpr bound, bind_expression(*column.expr, scope));
    if (const Expr* call = varying_call(*column.expr, *input, catalog))
      return invalid(
          fmt::format("{} is not allowed in a subquery of a pull query on a stream. Move it to the outer SELECT.",
                      call->text),
          call->position);
    if (!is_system_column(column.name)) result->columns.push_back({column.name, bound.type()});
  }
  return result;
}

}  // namespace

SqlResult<Query> merge_subqueries(const Query& query, const Catalog& catalog) {
  Query outer = query;
  outer.with.clear();
  outer.limit = page_end(query.limit, query.offset.value_or(0));
  outer.offset.reset();
  HW_TRY(check_pull_clauses(query, catalog));
  const auto is_table = [&](const Relation& from) {
    const SourcePtr source = catalog.find_source(from.name);
    return source && source->kind == SourceKind::table;
  };
  if (repeats_rows(query, catalog) && std::ranges::all_of(named_sources(query), is_table))
    return invalid("A pull query on a table cannot use a table function, such as EXPLODE.", query.from.position);
  if (!query.from.query) return outer;
  HW_TRY(check_mergeable(*query.from.query, catalog));
  Query subquery = *query.from.query;
  subquery.session_zone = query.session_zone;
  HW_ASSIGN(Query merged, merge_subqueries(subquery, catalog));
  HW_ASSIGN(const Analysis inner, analyze_pull(merged, catalog));
  Catalog visible = catalog;
  const std::string alias = query.from.alias.empty() ? "SUBQUERY_1" : query.from.alias;
  outer.from = {alias, alias, query.from.position};
  HW_ASSIGN(visible.sources[alias], describe_result(inner, catalog));
  HW_ASSIGN(const Analysis analysis, analyze_pull(outer, visible));
  Substitution substitution(inner);
  merged.select.clear();
  for (const ResultColumn& column : analysis.columns) {
    HW_ASSIGN(const ExprPtr expr, substitution.apply(column.expr));
    merged.select.push_back({.expr = expr, .alias = column.name, .position = column.expr->position});
  }
  Exprs conditions = and_terms(inner.query.where);
  if (analysis.query.where) {
    HW_ASSIGN(conditions.emplace_back(), substitution.apply(analysis.query.where));
  }
  merged.where = conjunction(conditions);
  merged.order_by = query.order_by;
  for (SortItem& item : merged.order_by) {
    const bool names_result = item.expr->kind == ExprKind::column && item.expr->qualifier.empty() &&
                              std::ranges::count(analysis.columns, item.expr->text, &ResultColumn::name) > 0;
    if (names_result) continue;
    HW_ASSIGN(item.expr, NameScope(analysis.sources).resolve(item.expr, "ORDER BY"));
    HW_ASSIGN(item.expr, substitution.apply(item.expr));
  }
  HW_TRY(substitution.check_size());
  merged.emit = Emit::none;
  merged.had_subquery = true;
  merged.limit = outer.limit;
  return merged;
}

}  // namespace highwater::sql
