// Which operands of an expression must have one type, and conversions of operands. Private to this module.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "sql/expression/node.h"

namespace highwater::sql {

using OperandIndexes = std::vector<std::size_t>;

struct OperandGroups {
  OperandIndexes compared;
  OperandIndexes chosen;  // the result is one of these, or an array of them
};

inline OperandGroups operand_groups(const Expr& expr, std::size_t count) {
  using enum ExprKind;
  const ExprKind kind = expr.kind;
  const bool compares = kind == comparison || kind == between || kind == in_list || kind == is_distinct;
  const bool chooses = kind == make_array || (kind == call && (expr.text == "COALESCE" || expr.text == "IFNULL" ||
                                                               expr.text == "GREATEST" || expr.text == "LEAST"));
  const std::size_t first = kind == simple_case ? 1 : 0;
  OperandGroups groups;
  for (std::size_t i = 0; i < count; ++i) {
    const bool is_test = i < first || (i % 2 == first && i + 1 < count);
    if (compares || (kind == simple_case && is_test)) groups.compared.push_back(i);
    if (chooses || ((kind == simple_case || kind == searched_case) && !is_test)) groups.chosen.push_back(i);
  }
  return groups;
}

// Whether the function uses the text of an argument of any type.
inline bool writes_as_text(std::string_view function) {
  return function == "CONCAT" || function == "CONCAT_WS" || function == "FORMAT";
}

// Applies conversion(frame, value) to each value that is not NULL. A constant that fails stays an expression.
template <class Function>
NodePtr map_values(const NodePtr& operand, const Type& type, Function conversion) {
  NodePtr node = make_node(type, [operand, conversion](EvalFrame& frame) {
    Value computed;
    const Value& value = operand->read(frame, computed);
    return value.is_null() ? Value() : conversion(frame, value);
  });
  if (operand->constant() == nullptr) return node;
  std::string error;
  EvalFrame frame{.error = error};
  Value value = node->evaluate(frame);
  return error.empty() ? make_constant(type, std::move(value)) : node;
}

// The same for conversion(value), which returns a Result.
template <class Function>
NodePtr convert_values(const NodePtr& operand, const Type& type, Function conversion) {
  return map_values(operand, type, [conversion](EvalFrame& frame, const Value& value) {
    Result<Value> result = conversion(value);
    return result ? frame.charge(std::move(*result)) : frame.fail(result.error().text);
  });
}

}  // namespace highwater::sql
