#include "sql/expression/time_precision.h"

#include <algorithm>

#include "sql/expression/intervals.h"
#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/types/microseconds.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

bool is_precise_column(const NodePtr& node) { return node->type().has_microseconds() && node->constant() == nullptr; }

// Where state has milliseconds, only a precise key has more, and only while it is passed on, compared with its like or
// with a constant, or written as text.
bool passes_microseconds(const Expr& expr, const Nodes& operands, const ExpressionRules& rules) {
  using enum ExprKind;
  const OperandGroups groups = operand_groups(expr, operands.size());
  if (!groups.chosen.empty()) return rules.is_postgres && std::ranges::any_of(operands, is_precise_column);
  const auto is_exact = [](const NodePtr& it) { return it->constant() != nullptr || it->type().has_microseconds(); };
  if (!groups.compared.empty()) return std::ranges::all_of(operands, is_exact);
  if (expr.kind == cast)
    return is_planner_cast(expr.type->name) ||
           (rules.is_postgres && (expr.type->name == "TEXT" || expr.type->name == "VARCHAR"));
  if (expr.kind != call) return expr.kind == is_null || expr.kind == single_value;
  return rules.is_postgres &&
         (writes_as_text(expr.text) || expr.text.starts_with("TO_JSON") || expr.text.contains("_BUILD_"));
}

}  // namespace

NodePtr read_time_column(const NodePtr& column) {
  if (!is_precise_time(column->type())) return column;
  const Type type = with_microseconds(column->type());
  return map_values(column, type, [type](EvalFrame& frame, const Value& text) {
    const std::optional<PreciseTime> time = read_precise_time(text.as_string());
    return time ? time_value(time->total(), type).value_or(Value()) : frame.fail("A stored timestamp is malformed");
  });
}

NodePtr whole_milliseconds(const NodePtr& node) {
  if (!contains_microseconds(node->type())) return node;
  const Type type = with_milliseconds(node->type());
  return map_values(node, type, [from = node->type(), type](EvalFrame&, const Value& value) {
    return convert(value, from, type, Conversion::cast).value_or(Value());
  });
}

NodePtr with_result_precision(const Expr& expr, const NodePtr& node, const ExpressionRules& rules) {
  if (!contains_microseconds(node->type())) return node;
  const bool is_cast = expr.kind == ExprKind::cast;
  if (const Value* constant = node->constant()) {
    const bool is_whole = node->type().has_microseconds() && time_of(*constant).microseconds == 0;
    return is_whole && !(is_cast && !expr.type->parameters.empty()) ? whole_milliseconds(node) : node;
  }
  const bool computes = is_cast || expr.kind == ExprKind::arithmetic ||
                        (expr.kind == ExprKind::call && operand_groups(expr, 1).chosen.empty());
  return computes && rules.has_millisecond_times ? whole_milliseconds(node) : node;
}

NodePtr as_precise_time(const NodePtr& node) {
  const Type& type = node->type();
  if (type.is(TypeKind::array) && type.element().has_microseconds())
    return convert_elements(node, as_precise_time(make_column_node(type.element(), 0)));
  if (!type.is(TypeKind::timestamp) || !type.has_microseconds()) return node;
  return map_values(
      node, precise_type_of(type), [precise = precise_type_of(type)](EvalFrame& frame, const Value& time) {
        const std::optional<Value> text = precise_value(time_of(time), precise);
        return text ? *text : frame.fail("Beside a key with microseconds, a time must be from the year 0 to 9999");
      });
}

void adapt_time_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  if (std::ranges::none_of(operands, &Type::has_microseconds, &ExprNode::type)) return;
  const bool rounds = rules.has_millisecond_times ? !passes_microseconds(expr, operands, rules)
                                                  : expr.kind == ExprKind::arithmetic && !rules.calendar_intervals;
  if (!rounds) return;
  // The ORDER BY of an aggregate is a STRUCT.
  for (NodePtr& operand : operands)
    operand = expr.kind == ExprKind::make_struct && is_precise_column(operand) ? as_precise_time(operand)
                                                                               : whole_milliseconds(operand);
}

SqlResult<NodePtr> bind_precision_cast(const Expr& expr, const Nodes& operands, const ExpressionRules& rules) {
  const std::string_view name = expr.kind == ExprKind::cast ? std::string_view(expr.type->name) : "";
  if (name == milliseconds_cast) return without_calendar(whole_milliseconds(operands[0]));
  if (name != precise_instant_cast && name != precise_local_time_cast) return nullptr;
  const Type time = with_microseconds(name == precise_instant_cast ? instant_type() : local_time_type());
  if (!can_cast(operands[0]->type(), time))
    return invalid("Cannot convert " + operands[0]->type().text() + " to a timestamp with microseconds. Add a CAST.");
  return as_precise_time(postgres_conversion(operands[0], time, rules.zone));
}

}  // namespace highwater::sql
