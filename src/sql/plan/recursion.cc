// WITH RECURSIVE: the last SELECT of a union reads the rows that the iteration before it has added.
#include <fmt/core.h>

#include "sql/plan/subqueries.h"

namespace highwater::sql {
namespace {

std::unexpected<Error> not_recursive(const Relation& relation) {
  return invalid(fmt::format("A recursive query must be a UNION without ORDER BY and LIMIT, in which only the last "
                             "SELECT reads {}.",
                             quote_identifier(relation.name)),
                 relation.position);
}

SqlResult<Exprs> converted_columns(const BoundQuery& next, const Columns& wanted, const Relation& relation,
                                   const RelationContext& context) {
  if (next.analysis.columns.size() != wanted.size())
    return invalid("The parts of a UNION need the same number of columns.", relation.position);
  Exprs columns;
  for (const ResultColumn& column : next.analysis.columns) {
    const Type& type = wanted[columns.size()].type;
    HW_ASSIGN(const BoundExpr bound, context.bind(column.expr, *next.input));
    if (!common_type(type, bound.type()).value_or(Type()).has_form_of(type))
      return invalid(fmt::format("Column {} of the recursive query starts as {}, and continues as {}. Use CAST.",
                                 columns.size() + 1, type.text(), bound.type().text()),
                     column.expr->position);
    HW_ASSIGN(columns.emplace_back(), bound.type().has_form_of(type) ? column.expr : cast_to(column.expr, type));
  }
  return columns;
}

}  // namespace

SqlResult<BoundQuery> resolve_recursion(const Relation& relation, const RelationContext& context) {
  const Query& written = *relation.query;
  const bool is_distinct = written.is_union && written.union_all.empty();  // by its last UNION
  Query start = is_distinct ? *written.from.query : written;
  if (start.union_all.empty() || !written.order_by.empty() || written.limit || written.offset)
    return not_recursive(relation);
  const std::shared_ptr<const Query> last = start.union_all.back();
  start.union_all.pop_back();
  HW_ASSIGN(const BoundQuery first, resolve_subquery(start, context, {}));

  BoundQuery result{.analysis = {.columns = first.analysis.columns}, .rules = context.rules};
  Exprs columns, names;
  for (ResultColumn& column : result.analysis.columns) {
    if (names.size() < relation.column_names.size()) column.name = relation.column_names[names.size()];
    columns.push_back(std::exchange(column.expr, names.emplace_back(make_column("", column.name))));
  }
  RelationNode node{.changes = context.use != QueryUse::pull};
  HW_ASSIGN(node.inputs.emplace_back(), project_relation(first.input, columns, names, context));
  node.row = node.inputs[0]->row;

  RecursiveName name{relation.name, {}, {std::make_shared<std::vector<std::vector<Value>>>()}, context.recursion};
  for (std::size_t i = 0; i < names.size(); ++i) name.columns.push_back({names[i]->text, node.row.type(i)});
  RelationContext inner = context;
  inner.recursion = &name;
  HW_ASSIGN(const BoundQuery next, resolve_subquery(*last, inner, {.is_branch = true}));
  HW_ASSIGN(columns, converted_columns(next, name.columns, relation, context));
  HW_ASSIGN(node.inputs.emplace_back(), project_relation(next.input, columns, names, context));
  node.operation = RelationNode::Recursion{name.last, is_distinct};
  result.input = share(std::move(node));
  return result;
}

SqlResult<RelationPtr> iteration_relation(const Relation& relation, const RelationContext& context) {
  const RecursiveName* name = context.recursion;
  while (name != nullptr && name->name != relation.name) name = name->outer;
  if (name == nullptr) return not_recursive(relation);
  RelationNode node{.operation = name->last, .changes = context.use != QueryUse::pull};
  node.row.add(relation.alias, name->columns);
  return share(std::move(node));
}

}  // namespace highwater::sql
