#include <algorithm>
#include <cmath>
#include <unordered_set>

#include "sql/expression/operators.h"

namespace highwater::sql {
namespace {

// Converts both operands to the type in which they are compared, and returns it.
SqlResult<Type> make_comparable(NodePtr& left, NodePtr& right) {
  const auto [low, high] = std::minmax({left->type().kind(), right->type().kind()});
  if (low == TypeKind::null) return invalid("A value cannot be compared with NULL. Use IS NULL or IS NOT NULL.");
  if (low == TypeKind::integer && high == TypeKind::bigint) return Type(high);
  auto type = common_type(left->type(), right->type());
  if (Type(high).is_temporal() && (low == TypeKind::string || low == TypeKind::date))
    type = (left->type().is(high) ? left : right)->type().with_database_type({});
  if (!type) return invalid("Cannot compare " + left->type().text() + " with " + right->type().text() + ".");
  if (type->is(TypeKind::decimal)) return *type;
  HW_ASSIGN(left, coerce(left, *type));
  HW_ASSIGN(right, coerce(right, *type));
  return *type;
}

Value compared_with_null(Logic logic) { return logic == Logic::ksql ? Value::boolean(false) : Value(); }

Value unknown_truth(EvalFrame& frame, Logic logic) { return logic == Logic::ksql ? frame.null_operand() : Value(); }

template <class Compare>
NodePtr comparison_node(std::string_view op, const NodePtr& left, const NodePtr& right, Logic logic, Compare compare) {
  const bool if_less = op.contains('<');
  const bool if_equal = op.contains('=');
  const bool if_greater = op.contains('>');
  const auto body = [=](EvalFrame& frame) {
    Value computed_left, computed_right;
    const Value& a = left->read(frame, computed_left);
    const Value& b = right->read(frame, computed_right);
    if (a.is_null() || b.is_null()) return compared_with_null(logic);
    const auto order = compare(a, b);
    if (order == 0) return Value::boolean(if_equal);
    return Value::boolean((if_less && if_greater) || (if_less && order < 0) || (if_greater && order > 0));
  };
  return make_condition(body, [body](RowBatch rows, RowSet wanted) { return test_each(rows, wanted, body); });
}

SqlResult<void> require_boolean(const NodePtr& node, const std::string& user) {
  if (node->type().kind() <= TypeKind::boolean) return {};
  return invalid(user + " needs a BOOLEAN, not " + node->type().text() + ".");
}

}  // namespace

SqlResult<NodePtr> bind_comparison(std::string_view op, NodePtr left, NodePtr right, Logic logic) {
  HW_ASSIGN(const Type type, make_comparable(left, right));
  if ((type.is_nested() || (type.is(TypeKind::boolean) && logic != Logic::postgres)) && op != "=" && op != "<>")
    return invalid(type.text() + " can only be compared with = and <>.");
  if (type.kind() <= TypeKind::bigint || type.is_temporal())
    return comparison_node(op, left, right, logic,
                           [](const Value& a, const Value& b) { return a.as_int() <=> b.as_int(); });
  if (type.is(TypeKind::float64) && logic == Logic::postgres)
    return comparison_node(op, left, right, logic, [](const Value& a, const Value& b) -> std::partial_ordering {
      const std::partial_ordering order = a.as_double() <=> b.as_double();
      if (order != std::partial_ordering::unordered) return order;
      return int{std::isnan(a.as_double())} <=> int{std::isnan(b.as_double())};
    });
  if (type.is(TypeKind::float64))
    return comparison_node(op, left, right, logic,
                           [](const Value& a, const Value& b) { return a.as_double() <=> b.as_double(); });
  if (type.is(TypeKind::decimal))
    return comparison_node(op, left, right, logic,
                           [](const Value& a, const Value& b) { return a.as_decimal() <=> b.as_decimal(); });
  return comparison_node(op, left, right, logic, compare_values);
}

SqlResult<NodePtr> bind_is_distinct(NodePtr left, NodePtr right) {
  HW_ASSIGN(const Type type, make_comparable(left, right));
  HW_ASSIGN(left, coerce(left, type));
  HW_ASSIGN(right, coerce(right, type));
  return make_node(TypeKind::boolean,
                   [=](EvalFrame& frame) { return Value::boolean(left->evaluate(frame) != right->evaluate(frame)); });
}

SqlResult<NodePtr> bind_logical(ExprKind kind, const Nodes& operands, Logic logic) {
  for (const NodePtr& operand : operands) HW_TRY(require_boolean(operand, "AND, OR or NOT"));
  if (kind == ExprKind::logical_not) {
    const auto negate = [operand = operands[0], logic](EvalFrame& frame) {
      const Value value = operand->evaluate(frame);
      return value.is_null() ? unknown_truth(frame, logic) : Value::boolean(!value.as_bool());
    };
    return make_condition(negate, [operand = operands[0]](RowBatch rows, RowSet wanted) {
      const Truths truths = operand->test_rows(rows, wanted);
      return Truths{.is_true = truths.is_false, .is_false = truths.is_true};
    });
  }
  const bool decisive = kind == ExprKind::logical_or;
  const auto combine = [operands, decisive, logic](EvalFrame& frame) {
    bool has_null = false;
    for (const NodePtr& operand : operands) {
      Value value = operand->evaluate(frame);
      if (!value.is_null() && value.as_bool() == decisive) return value;
      has_null = has_null || value.is_null();
    }
    return has_null ? unknown_truth(frame, logic) : Value::boolean(!decisive);
  };
  // Each operand sees only the rows that those before it have left open.
  return make_condition(combine, [operands, decisive](RowBatch rows, RowSet open) {
    RowSet decided = 0;
    for (const NodePtr& operand : operands) {
      const Truths truths = operand->test_rows(rows, open);
      decided |= decisive ? truths.is_true : truths.is_false;
      open = decisive ? truths.is_false : truths.is_true;
    }
    return decisive ? Truths{decided, open} : Truths{open, decided};
  });
}

SqlResult<NodePtr> bind_in_list(Nodes operands, Logic logic) {
  HW_TRY(coerce_list(operands));
  std::unordered_set<Value, serde::ValueHash> constants;
  Nodes others;
  for (const NodePtr& item : std::span(operands).subspan(1)) {
    if (const Value* constant = item->constant()) {
      constants.insert(*constant);
    } else {
      others.push_back(item);
    }
  }
  return make_node(TypeKind::boolean, [subject = operands[0], constants, others, logic,
                                       lists_null = constants.contains(Value())](EvalFrame& frame) {
    const Value value = subject->evaluate(frame);
    if (value.is_null()) return compared_with_null(logic);
    bool has_null = lists_null;
    const auto equals = [&](const NodePtr& item) {
      const Value other = item->evaluate(frame);
      has_null = has_null || other.is_null();
      return other == value;
    };
    if (constants.contains(value) || std::ranges::any_of(others, equals)) return Value::boolean(true);
    return has_null ? compared_with_null(logic) : Value::boolean(false);
  });
}

NodePtr any_element_node(const NodePtr& value, const NodePtr& array, const NodePtr& test) {
  return make_node(TypeKind::boolean, [=](EvalFrame& frame) {
    Value pair[] = {value->evaluate(frame), {}};
    const Value items = array->evaluate(frame);
    bool has_null = items.is_null();
    for (const Value& item : items.items()) {
      pair[1] = item;
      EvalFrame inner{.row = pair, .error = frame.error};
      const Value truth = test->evaluate(inner);
      if (truth.as_bool()) return truth;
      has_null = has_null || truth.is_null();
    }
    return has_null ? Value() : Value::boolean(false);
  });
}

SqlResult<NodePtr> bind_case(const Nodes& operands) {
  Nodes conditions;
  Nodes results;
  for (std::size_t i = 0; i < operands.size(); ++i)
    (i % 2 == 0 && i + 1 < operands.size() ? conditions : results).push_back(operands[i]);
  for (const NodePtr& condition : conditions) HW_TRY(require_boolean(condition, "WHEN"));
  Type type;
  for (const NodePtr& result : results) {
    const auto common = common_type(type, result->type());
    if (!common)
      return invalid("The results of CASE must have one type, not " + type.text() + " and " + result->type().text() +
                     ".");
    type = *common;
  }
  if (type.is(TypeKind::null)) return invalid("All results of CASE are NULL. CAST one of them to a type.");
  HW_TRY(coerce_list(results));
  return make_node(type, [conditions, results](EvalFrame& frame) {
    std::size_t chosen = 0;
    while (chosen < conditions.size() && !conditions[chosen]->evaluate(frame).as_bool()) ++chosen;
    return chosen < results.size() ? results[chosen]->evaluate(frame) : Value();
  });
}

}  // namespace highwater::sql
