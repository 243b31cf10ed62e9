#include "sql/expression/database_operands.h"

#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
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
