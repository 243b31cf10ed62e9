#include "sql/expression/precise_times.h"

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/types/planner_casts.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

Value refuse_as_timestamp(EvalFrame& frame, const Value& text) {
  return frame.fail("Cannot convert '" + printable(text.as_string().substr(0, 80)) + "' to TIMESTAMP");
}

// Those of a literal, which its value has lost.
int written_microseconds(const Expr& expr) {
  const bool is_typed = (expr.kind == ExprKind::cast && expr.type->name.starts_with("TIMESTAMP")) ||
                        (expr.kind == ExprKind::call && expr.text == "TIMESTAMPTZ" && expr.args.size() == 1);
  if (is_typed) return written_microseconds(*expr.args[0]);
  return expr.kind == ExprKind::string_literal ? microseconds_in(expr.text) : 0;
}

// Null if the node has no such form.
NodePtr as_precise_time(const Expr& expr, const NodePtr& node, const Type& precise, const ExpressionRules& rules) {
  const Type& from = node->type();
  const bool is_constant = node->constant() != nullptr;
  if (is_precise_time(from)) return is_precise_instant(from) == is_precise_instant(precise) ? node : nullptr;
  if (is_constant && node->constant()->is_null()) return make_constant(precise, {});
  // Beside an instant, a local time becomes one.
  if (is_instant(from) && !is_precise_instant(precise) && (rules.zone.id() != "UTC" || !is_constant)) return nullptr;
  if (!(from.is(TypeKind::string) && is_constant) && !from.is(TypeKind::date) && !from.is(TypeKind::timestamp))
    return nullptr;
  const NodePtr time = rules.is_postgres ? postgres_conversion(node, timestamp_type_of(precise), rules.zone)
                                         : coerce(node, TypeKind::timestamp).value_or(nullptr);
  if (!time) return nullptr;
  const NodePtr result = map_values(
      time, precise, [precise, microseconds = written_microseconds(expr)](EvalFrame& frame, const Value& it) {
        const std::optional<Value> value = precise_value({it.as_int(), microseconds}, precise);
        return value ? *value : frame.fail("Beside a key with microseconds, a time must be from the year 0 to 9999");
      });
  return is_constant && result->constant() == nullptr ? nullptr : result;
}

// Either all of the group have microseconds, or none.
void unify_precision(const Expr& expr, Nodes& operands, const OperandIndexes& group, bool is_wanted,
                     const ExpressionRules& rules) {
  const auto first = std::ranges::find_if(group, [&](std::size_t it) { return is_precise_time(operands[it]->type()); });
  if (first == group.end()) return;
  Nodes precise;
  for (const std::size_t index : group)
    precise.push_back(as_precise_time(*expr.args[index], operands[index], operands[*first]->type(), rules));
  const bool keeps_all = is_wanted && std::ranges::count(precise, NodePtr()) == 0;
  for (std::size_t i = 0; i < group.size(); ++i)
    operands[group[i]] = keeps_all ? precise[i] : without_microseconds(operands[group[i]]);
}

// Another column may hold the same time without its microseconds, and must then be equal.
bool compares_microseconds(const Expr& expr, const Nodes& operands, const OperandIndexes& group) {
  const auto is_exact = [&](std::size_t it) {
    return operands[it]->constant() != nullptr || is_precise_time(operands[it]->type());
  };
  return std::ranges::all_of(group, is_exact) ||
         std::ranges::any_of(group, [&](std::size_t it) { return written_microseconds(*expr.args[it]) != 0; });
}

NodePtr precise_text(const NodePtr& time, const TimeZone& zone) {
  return map_values(time, TypeKind::string, [type = time->type(), zone](EvalFrame&, const Value& value) {
    std::string text;
    append_typed_output(text, value, type, zone);
    return Value::string(text);
  });
}

}  // namespace

NodePtr without_microseconds(const NodePtr& node) {
  if (!is_precise_time(node->type())) return node;
  return map_values(node, timestamp_type_of(node->type()), [](EvalFrame& frame, const Value& text) {
    const std::optional<PreciseTime> time = read_precise_time(text.as_string());
    return time ? Value::timestamp(time->milliseconds) : refuse_as_timestamp(frame, text);
  });
}

NodePtr text_to_precise_time(const NodePtr& text, const Type& precise, const TimeZone& zone) {
  return map_values(text, precise, [precise, zone](EvalFrame& frame, const Value& value) {
    const std::optional<Value> time = parse_postgres_time(value.as_string(), timestamp_type_of(precise), zone);
    const auto result = time ? precise_value({time->as_int(), microseconds_in(value.as_string())}, precise) : time;
    return result ? *result : refuse_as_timestamp(frame, value);
  });
}

void adapt_precise_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  using enum ExprKind;
  if (std::ranges::none_of(operands, is_precise_time, &ExprNode::type)) return;
  const OperandGroups groups = operand_groups(expr, operands.size());
  unify_precision(expr, operands, groups.compared, compares_microseconds(expr, operands, groups.compared), rules);
  // Under other rules, a result has no database type.
  unify_precision(expr, operands, groups.chosen, rules.is_postgres, rules);
  // The ORDER BY of an aggregate is a STRUCT.
  const bool passes_on = expr.kind == is_null || expr.kind == single_value || expr.kind == make_struct ||
                         (expr.kind == cast && is_planner_cast(expr.type->name)) ||
                         (expr.kind == call && rules.has_captured_types() &&
                          (expr.text.starts_with("TO_JSON") || expr.text.contains("_BUILD_")));
  if (passes_on || !groups.compared.empty() || !groups.chosen.empty()) return;
  const bool takes_text = expr.kind == cast ? expr.type->name == "TEXT" || expr.type->name == "VARCHAR"
                                            : expr.kind == call && writes_as_text(expr.text);
  for (NodePtr& operand : operands)
    if (is_precise_time(operand->type()))
      operand = takes_text && rules.is_postgres ? precise_text(operand, rules.zone) : without_microseconds(operand);
}

SqlResult<NodePtr> bind_precise_cast(const Expr& expr, const Nodes& operands, const ExpressionRules& rules) {
  const std::string_view name = expr.kind == ExprKind::cast ? std::string_view(expr.type->name) : "";
  if (name != precise_instant_cast && name != precise_local_time_cast) return nullptr;
  const Type precise = precise_type_of(name == precise_instant_cast ? instant_type() : local_time_type());
  if (NodePtr node = as_precise_time(*expr.args[0], operands[0], precise, rules)) return node;
  return invalid("Cannot convert " + operands[0]->type().text() + " to a timestamp with microseconds. Add a CAST.");
}

}  // namespace highwater::sql
