#include "sql/expression/database_operands.h"

#include <algorithm>

#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/padding.h"

namespace highwater::sql {
namespace {

// How many of the first operands keep their padding. All other operations take text, and a cast to text removes it.
std::size_t count_padded_operands(const Expr& expr, const Type& first, const ExpressionRules& rules) {
  if (expr.kind == ExprKind::like) return 1;
  if (expr.kind == ExprKind::cast)
    return first.is(TypeKind::array) && expr.type->name == "TEXT" && rules.orders_arrays() ? 1 : 0;
  if (expr.kind != ExprKind::call) return 0;
  // A call has a name if it was written as an operator: ILIKE, ~, SIMILAR TO or ||.
  if (!expr.names.empty()) return expr.text == "LCASE" || expr.text == "REGEXP_LIKE" ? 1 : 0;
  const bool prints = expr.text == "FORMAT" || expr.text == "ARRAY_TO_STRING" || expr.text.contains("TO_JSON") ||
                      expr.text.contains("_BUILD_") || expr.text.starts_with("JSON_OF_");
  if (prints && rules.is_postgres && !rules.has_utf16_order) return expr.args.size();
  return expr.text == "CONCAT" || expr.text == "CONCAT_WS" || expr.text == "OCTET_LENGTH" ? expr.args.size() : 0;
}

// As in PostgreSQL, a choice has the type of its first result that has one, and in a CASE, ELSE comes first. Returns
// the results if that is a char(n), and not all have its length.
OperandIndexes mixed_results(const Expr& expr, const Nodes& operands, const ExpressionRules& rules) {
  if (!rules.is_postgres || rules.has_utf16_order || expr.kind == ExprKind::make_array) return {};
  OperandIndexes group = operand_groups(expr, operands.size()).chosen;
  const bool has_else =
      expr.kind != ExprKind::call && (operands.size() % 2 == 1) == (expr.kind == ExprKind::searched_case);
  if (has_else && !group.empty()) std::rotate(group.begin(), group.end() - 1, group.end());
  std::erase_if(group, [&](std::size_t i) { return operands[i]->type().is(TypeKind::null); });
  const auto first = std::ranges::find_if(group, [&](std::size_t i) { return !is_literal(*expr.args[i]); });
  if (first == group.end() || !is_padded_text(operands[*first]->type())) return {};
  const DatabaseType& lead = operands[*first]->type().database_type();
  const auto is_plain = [&](std::size_t i) {
    return is_text(operands[i]->type()) && !operands[i]->type().is_own_type();
  };
  const auto is_alike = [&](std::size_t i) { return operands[i]->type().database_type() == lead; };
  if (!std::ranges::all_of(group, is_plain) || (lead != own_padding() && std::ranges::all_of(group, is_alike)))
    return {};
  return group;
}

NodePtr with_own_padding(const NodePtr& text) {
  return map_values(
      text, text->type().with_database_type(own_padding()),
      [type = text->type()](EvalFrame& frame, const Value& value) { return frame.charge(with_padding(value, type)); });
}

// Afterwards, only what shows a value or passes it on has operands with their own padding.
void adapt_own_padding(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  if (expr.kind == ExprKind::single_value || expr.kind == ExprKind::make_struct || operands.empty()) return;
  const OperandIndexes mixed = mixed_results(expr, operands, rules);
  const std::size_t shown = count_padded_operands(expr, operands[0]->type(), rules);
  for (std::size_t i = shown; i < operands.size(); ++i) {
    if (std::ranges::count(mixed, i) > 0) {
      operands[i] = with_own_padding(operands[i]);
    } else if (has_own_padding(operands[i]->type())) {
      operands[i] = retyped(without_padding(operands[i]), {DatabaseType::Kind::padded});
    }
  }
}

bool is_compared_with_first(const Expr& expr, std::size_t index) {
  if (expr.kind == ExprKind::simple_case) return index % 2 == 1 && index + 1 < expr.args.size();
  return expr.kind == ExprKind::comparison || expr.kind == ExprKind::is_distinct || expr.kind == ExprKind::between ||
         expr.kind == ExprKind::in_list || (expr.kind == ExprKind::call && expr.text == "NULLIF");
}

}  // namespace

NodePtr without_padding(const NodePtr& node) {
  return map_values(node, node->type(), [](EvalFrame&, const Value& value) {
    return canonical_value(value, {DatabaseType::Kind::padded});
  });
}

void adapt_database_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  if (std::ranges::any_of(operands, is_padded_text, &ExprNode::type)) adapt_own_padding(expr, operands, rules);
  const auto adapt = [&](std::size_t literal, std::size_t column) {
    const DatabaseType type = operands[column]->type().database_type();
    if (type.kind != DatabaseType::Kind::padded || expr.args[literal]->kind != ExprKind::string_literal) return;
    const bool is_array = operands[column]->type().is(TypeKind::array) && rules.orders_arrays();
    operands[literal] = without_padding(is_array ? split_array(operands[literal]) : operands[literal]);
  };
  for (std::size_t i = 0; i < operands.size(); ++i) {
    if (i > 0 && is_compared_with_first(expr, i)) {
      adapt(i, 0);
      adapt(0, i);
    }
    const Type type = operands[i]->type();
    if (!has_padding(type) || i >= count_padded_operands(expr, operands[0]->type(), rules)) continue;
    operands[i] =
        make_node(type.is_nested() ? type : TypeKind::string, [type, operand = operands[i]](EvalFrame& frame) {
          return frame.charge(with_padding(operand->evaluate(frame), type));
        });
  }
}

bool keeps_padding(const Expr& expr, const Type& result, const ExpressionRules& rules) {
  if (!rules.is_postgres || rules.has_utf16_order || result.database_type().kind != DatabaseType::Kind::padded)
    return false;
  return expr.kind == ExprKind::single_value || (expr.kind == ExprKind::call && expr.text == "NULLIF") ||
         !operand_groups(expr, expr.args.size()).chosen.empty();
}

NodePtr without_database_type(const NodePtr& node) {
  if (node->type().database_type() == DatabaseType()) return node;
  return make_node(node->type().with_database_type({}), [node](EvalFrame& frame) { return node->evaluate(frame); });
}

}  // namespace highwater::sql
