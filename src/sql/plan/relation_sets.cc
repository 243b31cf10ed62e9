// UNION ALL, DISTINCT, IN, UNNEST and generated keys.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "sql/plan/event_time.h"
#include "sql/plan/standard_relations.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/padding.h"
#include "sql/types/planner_casts.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

Exprs without_repeats(const Exprs& expressions) {
  Exprs result;
  for (const ExprPtr& expr : expressions)
    if (!contains_expr(result, *expr)) result.push_back(expr);
  return result;
}

// What common_type() does not know: as in PostgreSQL, an instant, an interval or a real prevails over its relatives.
Type with_common_database_type(const Type& common, const Type& first, const Type& second) {
  const auto has = [&](const auto& test) { return test(first) || test(second); };
  const auto is_plain = [&](const Type& it) { return it.is(common.kind()) && !it.database_type().is_computable(); };
  if (common.is(TypeKind::timestamp) && has(is_instant)) return with_precision_of(instant_type(), common);
  if (common.is(TypeKind::timestamp))
    return with_precision_of(has(is_plain) ? Type(TypeKind::timestamp) : local_time_type(), common);
  if (common.is(TypeKind::bigint) && has(is_duration)) return duration_type();
  if (common.is(TypeKind::float64)) return has(is_plain) ? Type(TypeKind::float64) : real_type();
  return common;
}

SqlResult<ExprPtr> in_union_type(const ExprPtr& expr, const Type& own, const Type& type, const Rules& rules) {
  if (has_own_padding(own) && !has_own_padding(type)) return cast_by_name(expr, "TEXT");
  // A choice between a char(n) and a literal has that type.
  if (has_own_padding(type) && is_padded_text(own) && !has_own_padding(own))
    return make_operator(ExprKind::searched_case, {make_literal(ExprKind::boolean_literal, "true"), expr,
                                                   make_literal(ExprKind::string_literal, "")});
  if (rules.expressions.keeps_scales() && has_varying_scale(type.is(TypeKind::array) ? type.element() : type))
    return own == type && contains_varying_scale(own) ? expr : cast_to_numeric(expr, type);
  if (is_cidr(own) && own != type && is_address(type)) return cast_by_name(expr, "INET");
  if (is_calendar_interval(type) || is_precise_time(type) || (is_precise_time(own) && type.is(TypeKind::timestamp)))
    return own.database_type() == type.database_type() ? expr : cast_to_time_type(expr, type);
  if (type.has_microseconds())
    return own == type && is_instant(own) == is_instant(type) ? expr : cast_to_time_type(expr, type);
  const bool is_marked = is_instant(type) || is_duration(type) || is_real(type) || is_real(own);
  if (!rules.expressions.is_postgres || !is_marked) return own.has_form_of(type) ? expr : cast_to(expr, type);
  if (own == type && own.database_type() == type.database_type()) return expr;
  const char* name = is_instant(type)    ? "TIMESTAMPTZ"
                     : is_duration(type) ? "INTERVAL"
                     : is_real(type)     ? "REAL"
                                         : "DOUBLE";
  return make_expr({.kind = ExprKind::cast,
                    .args = {expr},
                    .type = std::make_shared<TypeName>(TypeName{.name = name}),
                    .position = expr->position});
}

// Microseconds stay, unless a local time must become an instant.
void unify_union_precision(Type& precise, Type& other) {
  if (is_precise_instant(precise) && is_precise_time(other) && !is_precise_instant(other)) {
    precise = other = instant_type();
    return;
  }
  if (!is_precise_time(precise) || !other.is(TypeKind::timestamp)) return;
  if (is_instant(other) && !is_precise_instant(precise)) {
    precise = with_milliseconds(precise);
  } else {
    other = precise;
  }
}

SqlResult<std::vector<Type>> union_types(const std::vector<BoundQuery>& branches, const RelationContext& context) {
  std::vector<Type> types(branches[0].analysis.columns.size());
  std::vector<bool> has_only_literals(types.size());
  std::vector<Type> first_types(types.size());  // but for those of literals
  for (const BoundQuery& branch : branches) {
    const std::vector<ResultColumn>& columns = branch.analysis.columns;
    if (columns.size() != types.size()) {
      return invalid(fmt::format("The first SELECT of UNION ALL has {} columns, but this one has {}.", types.size(),
                                 columns.size()),
                     branch.analysis.query.select[0].position);
    }
    for (std::size_t i = 0; i < types.size(); ++i) {
      HW_ASSIGN(const BoundExpr bound, context.bind(columns[i].expr, *branch.input));
      Type own = bound.type();
      // A quoted label takes the enum of the other branches.
      const bool is_quoted = columns[i].expr->kind == ExprKind::string_literal;
      if (!is_quoted && first_types[i].is(TypeKind::null)) first_types[i] = own;
      if (is_quoted && is_enum(types[i])) own = types[i];
      if (has_only_literals[i] && is_enum(own)) types[i] = own;
      if (!own.is(TypeKind::null))
        has_only_literals[i] = is_quoted && (has_only_literals[i] || types[i].is(TypeKind::null));
      if (context.rules.expressions.is_postgres) {
        if (own.is(TypeKind::date) && types[i].is(TypeKind::timestamp)) own = types[i];
        if (types[i].is(TypeKind::date) && own.is(TypeKind::timestamp)) types[i] = own;
      }
      unify_union_precision(types[i], own);
      unify_union_precision(own, types[i]);
      const std::optional<Type> common = common_type(types[i], own);
      if (!common) {
        return invalid(fmt::format("Column {} of UNION ALL is both {} and {}. Use CAST.", i + 1, types[i].text(),
                                   bound.type().text()),
                       columns[i].expr->position);
      }
      const Type earlier = types[i];
      types[i] = context.rules.expressions.is_postgres ? with_common_database_type(*common, earlier, own) : *common;
      if (context.rules.expressions.keeps_scales()) types[i] = holding_scales(holding_scales(types[i], earlier), own);
    }
  }
  for (std::size_t i = 0; i < types.size(); ++i)
    if (context.rules.expressions.is_postgres && !context.rules.layout.has_utf16_order &&
        is_padded_text(first_types[i]) && is_text(types[i]) && types[i].database_type() == DatabaseType())
      types[i] = types[i].with_database_type(own_padding());
  for (Type& type : types)
    if (type.is(TypeKind::null) && is_postgres_pull(context)) type = TypeKind::string;
  return types;
}

// A number gets no limit on its digits, so that it can widen the union's type.
SqlResult<ExprPtr> quoted_value_as(const ExprPtr& quoted, const Type& type) {
  if (const std::string_view name = captured_type_name(type); !name.empty()) return cast_by_name(quoted, name);
  if (is_interval_type(type)) return cast_by_name(quoted, "INTERVAL");
  if (is_instant(type) || is_precise_instant(type)) return cast_by_name(quoted, "TIMESTAMPTZ");
  if (is_precise_time(type)) return cast_by_name(quoted, "TIMESTAMP");
  if (is_real(type)) return cast_by_name(quoted, "REAL");
  if (type.is(TypeKind::decimal)) return cast_by_name(quoted, "NUMERIC");
  if (type.is(TypeKind::array) && !is_enum(type.element())) {
    HW_ASSIGN(const ExprPtr element, quoted_value_as(quoted, type.element()));
    const TypeName array{.name = "[]", .arguments = {element == quoted ? TypeName{.name = "TEXT"} : *element->type}};
    return make_expr({.kind = ExprKind::cast,
                      .args = {quoted},
                      .type = std::make_shared<TypeName>(array),
                      .position = quoted->position});
  }
  const bool stays = type.is(TypeKind::string) || type.is(TypeKind::null) || type.is_nested();
  return stays ? quoted : cast_to(quoted, type);
}

// As in PostgreSQL, a quoted value takes the type of the other branches.
SqlResult<std::vector<BoundQuery>> with_typed_quoted_values(std::vector<BoundQuery> branches,
                                                            const RelationContext& context) {
  if (!context.rules.expressions.is_postgres) return branches;
  std::vector<BoundQuery> others = branches;
  for (BoundQuery& branch : others)
    for (ResultColumn& column : branch.analysis.columns)
      if (column.expr->kind == ExprKind::string_literal) column.expr = make_expr({});
  HW_ASSIGN(const std::vector<Type> types, union_types(others, context));
  for (BoundQuery& branch : branches) {
    for (std::size_t i = 0; i < types.size(); ++i) {
      ExprPtr& expr = branch.analysis.columns[i].expr;
      if (expr->kind != ExprKind::string_literal) continue;
      HW_ASSIGN(expr, quoted_value_as(expr, types[i]));
    }
  }
  return branches;
}

// As far as the key of a table or an IS NOT NULL shows it.
bool is_never_null(const RelationNode& node, const Expr& expr) {
  if (const auto* filter = std::get_if<RelationNode::Filter>(&node.operation)) {
    const ExprPtr test = make_operator(ExprKind::logical_not, {make_operator(ExprKind::is_null, {make_expr(expr)})});
    return contains_expr(and_terms(filter->condition), *test) || is_never_null(*node.inputs[0], expr);
  }
  const std::optional<Slot> slot = node.row.find(expr);
  if (const auto* project = std::get_if<RelationNode::Project>(&node.operation); project != nullptr && slot)
    return !project->columns[slot->index] || is_never_null(*node.inputs[0], *project->columns[slot->index]);
  if (const auto* join = std::get_if<RelationNode::Join>(&node.operation))
    return join->kind <= JoinKind::left && is_never_null(*node.inputs[0], expr);
  const auto* read = std::get_if<RelationNode::Read>(&node.operation);
  if (read == nullptr || !slot) return false;
  const Source& source = *read->from.source;
  const Columns key = source.columns_of(RecordPart::key);
  return source.kind == SourceKind::table && source.key_format.kind == FormatKind::kafka && key.size() == 1 &&
         key[0].name == expr.text;
}

// Each left row has at most one partner, so a stream keeps its keys.
SqlResult<RelationPtr> join_on_equality(const RelationPtr& left, const ExprPtr& of_left, const RelationPtr& right,
                                        const ExprPtr& of_right, JoinKind kind, const RelationContext& context) {
  const Join join{.kind = kind, .right = {.alias = "IN", .position = of_left->position}};
  HW_ASSIGN(
      const RelationPtr joined,
      join_relations(left, right, join, {make_operator(ExprKind::comparison, {of_left, of_right}, "=")}, context));
  if (joined->changes) return joined;
  RelationNode node = *joined;
  node.keys = left->keys;
  return share(std::move(node));
}

// Appends whether the only column of `values` has a NULL, or NULL if it has no rows. One task gets all rows for that.
SqlResult<RelationPtr> join_null_summary(const RelationPtr& input, const RelationPtr& values, const ExprPtr& has_null,
                                         const RelationContext& context) {
  const ExprPtr one = make_expr({.kind = ExprKind::integer_literal, .text = "1"});
  const ExprPtr left_key = make_column(has_null->qualifier, "ROW_KEY");
  const ExprPtr right_key = make_column(has_null->qualifier, "SUMMARY_KEY");
  const ExprPtr value = values->row.expr(0);
  const Exprs counts{make_call("COUNT", {}), make_call("COUNT", {value})};
  HW_ASSIGN(RelationPtr summary, project_relation(values, {value, one}, {value, right_key}, context));
  HW_ASSIGN(summary, group_relation(summary, {.group_by = {right_key}}, nullptr, counts, context));
  HW_ASSIGN(summary, project_relation(summary, {right_key, make_operator(ExprKind::comparison, counts, ">")},
                                      {right_key, has_null}, context));
  Exprs columns = input->row.expressions();
  Exprs names = columns;
  columns.push_back(one);
  names.push_back(left_key);
  HW_ASSIGN(const RelationPtr rows, project_relation(input, columns, names, context));
  return join_on_equality(rows, left_key, summary, right_key, JoinKind::left, context);
}

}  // namespace

SqlResult<BoundQuery> unite(const std::vector<BoundQuery>& written, const RelationContext& context) {
  HW_ASSIGN(const std::vector<BoundQuery> branches, with_typed_quoted_values(written, context));
  HW_ASSIGN(const std::vector<Type> types, union_types(branches, context));
  BoundQuery result{.analysis = {.columns = branches[0].analysis.columns}, .rules = context.rules};
  Exprs names;
  for (ResultColumn& column : result.analysis.columns) names.push_back(column.expr = make_column("", column.name));
  RelationNode node{.operation = RelationNode::Union{}};
  for (const BoundQuery& branch : branches) {
    Exprs columns;
    for (const ResultColumn& column : branch.analysis.columns) {
      const Type& type = types[columns.size()];
      HW_ASSIGN(const BoundExpr bound, context.bind(column.expr, *branch.input));
      HW_ASSIGN(columns.emplace_back(), in_union_type(column.expr, bound.type(), type, context.rules));
    }
    HW_ASSIGN(const RelationPtr input, project_relation(branch.input, columns, names, context));
    node.inputs.push_back(input);
    node.changes = node.changes || input->changes;
  }
  node.row = node.inputs[0]->row;
  // A system type holds only if all branches have it.
  if (context.catalog.system != nullptr) {
    node.row = {};
    for (std::size_t i = 0; i < names.size(); ++i) node.row.add(names[i], types[i]);
  }
  // So does a captured one.
  if (!context.rules.expressions.has_text_types) {
    const Layout first = std::exchange(node.row, {});
    for (std::size_t i = 0; i < names.size(); ++i)
      node.row.add(names[i], is_captured_type(types[i]) || is_captured_type(first.type(i)) ||
                                     has_padding(first.type(i)) || has_padding(types[i])
                                 ? types[i]
                                 : first.type(i).with_collation(types[i].collation()));
  }
  // A stream keeps the key that all branches have in the same columns.
  for (const RowKey& key : node.inputs[0]->keys) {
    Exprs columns;
    for (const Exprs& column : key.columns) columns.push_back(column[0]);
    const auto has_key = [&](const RelationPtr& input) {
      return !input->keys.empty() && determines(columns, input->keys[0].columns);
    };
    if (!std::ranges::all_of(node.inputs, has_key)) continue;
    node.keys = {{.is_unique = false}};
    for (const ExprPtr& column : columns) node.keys[0].columns.push_back({column});
    break;
  }
  result.input = share(std::move(node));
  return result;
}

SqlResult<RelationPtr> distinct_relation(const RelationPtr& input, const Exprs& columns,
                                         const RelationContext& context) {
  HW_TRY(check_key_terms(columns, "DISTINCT"));
  Exprs key = without_repeats(columns);
  if (input->changes || !context.needs_stream) return group_relation(input, {.group_by = key}, nullptr, {}, context);
  for (ExprPtr& column : key) column = equality_key(column, *input, context);
  return rank_relation(input, make_row_number({.partition_by = key}, key[0]->position), 1, context);
}

SqlResult<Membership> test_membership(const RelationPtr& input, const ExprPtr& value, const BoundQuery& subquery,
                                      const std::string& alias, MembershipUse use, const RelationContext& context) {
  if (subquery.analysis.columns.size() != 1)
    return invalid("The subquery of IN must select one column.", value->position);
  const ExprPtr match = make_column(alias, "VALUE", value->position);
  HW_ASSIGN(const RelationPtr all,
            project_relation(subquery.input, {subquery.analysis.columns[0].expr}, {match}, context));
  const JoinKind kind = use == MembershipUse::required ? JoinKind::inner : JoinKind::left;
  // The values of a stream only grow, so a row that has matched stays. One that has not can only be looked up.
  RelationContext of_values = context;
  of_values.needs_stream = context.use != QueryUse::pull && (kind == JoinKind::inner || !context.needs_stream);
  HW_ASSIGN(RelationPtr values, distinct_relation(all, {match}, of_values));
  // A value that is forgotten and comes again would match a row twice.
  RelationNode distinct = *values;
  if (auto* first = std::get_if<RelationNode::Rank>(&distinct.operation)) first->ignores_ttl = true;
  HW_ASSIGN(values, project_relation(share(std::move(distinct)), {match}, {match}, context));
  HW_ASSIGN(const RelationPtr joined, join_on_equality(input, value, values, match, kind, context));
  const ExprPtr is_found = make_operator(ExprKind::logical_not, {make_operator(ExprKind::is_null, {match})});
  if (use != MembershipUse::value || (is_never_null(*input, *value) && is_never_null(*all, *match)))
    return Membership{joined, is_found};
  const ExprPtr has_null = make_column(alias, "HAS_NULL");
  HW_ASSIGN(const RelationPtr rows, join_null_summary(joined, all, has_null, context));
  const auto truth = [](const char* text) { return make_expr({.kind = ExprKind::boolean_literal, .text = text}); };
  const ExprPtr is_empty = make_operator(ExprKind::is_null, {has_null});
  const ExprPtr is_unknown = make_operator(ExprKind::logical_or, {has_null, make_operator(ExprKind::is_null, {value})});
  return Membership{rows, make_operator(ExprKind::searched_case, {is_found, truth("true"), is_empty, truth("false"),
                                                                  is_unknown, make_expr({}), truth("false")})};
}

// Steps run only where a source has tasks. So a view's row is that of COUNT(*) over none of the rows of a source.
SqlResult<RelationPtr> one_row_relation(Position at, const RelationContext& context) {
  if (context.use == QueryUse::pull) return share({.operation = RelationNode::OneRow{}});
  const std::vector<Relation> sources = named_sources(*context.outermost);
  if (sources.empty()) return unsupported("A query that runs continuously must read a stream or a table.", at);
  HW_ASSIGN(const SourcePtr source, context.catalog.require_source(sources[0].name, sources[0].position));
  RelationContext of_table = context;
  of_table.needs_stream = false;
  HW_ASSIGN(RelationPtr rows, filter_relation(read_relation({sources[0].alias, source}),
                                              {make_literal(ExprKind::boolean_literal, "false")}, "WHERE", of_table));
  HW_ASSIGN(rows, group_relation(rows, {}, context.outermost, {make_call("COUNT", {})}, of_table));
  return project_relation(rows, {}, {}, of_table);
}

SqlResult<RelationPtr> unnest_relation(const RelationPtr& input, const Relation& unnest, const RelationContext& context,
                                       JoinKind kind) {
  const Position at = unnest.unnest->position;
  Exprs arrays = unnest.unnested_arrays();
  HW_ASSIGN(const RelationPtr rows,
            values_follow_clock(*input, context) ? clock_relation(input, arrays, context) : input);
  Exprs columns = rows->row.expressions();
  Exprs names = columns;
  Exprs calls, lengths;
  for (const ExprPtr& array : arrays) {
    names.push_back(make_column(unnest.alias, unnest.column_names[calls.size()]));
    calls.push_back(make_call("EXPLODE", {array}, at));
    lengths.push_back(make_call("ARRAY_LENGTH", {array}, at));
  }
  if (!unnest.ordinality.empty()) {
    HW_ASSIGN(const ExprPtr one, cast_to(make_literal(ExprKind::integer_literal, "1"), TypeKind::bigint));
    const ExprPtr count = lengths.size() == 1 ? lengths[0] : make_call("GREATEST", lengths, at);
    calls.push_back(make_call("EXPLODE", {make_call("SERIES_ARRAY", {one, count}, at)}, at));
    names.push_back(make_column(unnest.alias, unnest.ordinality));
  }
  columns.insert(columns.end(), calls.begin(), calls.end());
  // Shorter arrays are filled up with NULL.
  if (kind == JoinKind::left)
    calls.push_back(make_call(
        "EXPLODE", {make_operator(ExprKind::make_array, {make_literal(ExprKind::integer_literal, "0")})}, at));
  HW_ASSIGN(const RelationPtr exploded, explode_relation(rows, without_repeats(calls), context));
  return project_relation(exploded, columns, names, context);
}

SqlResult<RelationPtr> identity_relation(const RelationPtr& input, const Exprs& columns, const ExprPtr& key,
                                         const RelationContext& context) {
  RelationNode node{.operation = RelationNode::Identity{}, .inputs = {input}, .changes = true};
  for (const ExprPtr& column : columns) {
    HW_ASSIGN(const BoundExpr bound, context.bind(column, *input));
    if (!node.row.find(*column)) node.row.add(column, bound.type());
  }
  node.row.add(key, TypeKind::string);
  node.keys = {{.columns = {Exprs{key}}}};
  return share(std::move(node));
}

}  // namespace highwater::sql
