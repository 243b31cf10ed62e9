// A value whose type has another order or equality than its form is replaced by a key wherever it is compared, so
// operators and stores know no types. A type without a known order is refused there. Private to this module.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "sql/expression/expression_rules.h"
#include "sql/expression/node.h"

namespace highwater::sql {

// Only MySQL's enums are sorted otherwise than `<` orders them.
enum class Compared : std::uint8_t { for_equality, for_order, for_sorting };

// The functions take no NULL.
struct ComparisonKeys {
  Type type;
  std::function<Result<Value>(const Value&)> key_of;
  // For functions that choose one of their arguments: a key that has the value too, and the way back. Both are empty if
  // the values themselves will do.
  std::function<Result<Value>(const Value&)> keyed = {};
  std::function<Value(const Value&)> value_in = {};
};

// For values that are compared with each other. Nothing if they need no keys.
SqlResult<std::optional<ComparisonKeys>> find_comparison_keys(std::span<const Type> types, Compared purpose,
                                                              const ExpressionRules& rules);
// Returns the node itself if it needs no key. For a STRUCT, replaces each field.
SqlResult<NodePtr> sort_key_node(const NodePtr& node, const ExpressionRules& rules);

// For an operator, after all other conversions of its operands.
SqlResult<void> use_comparison_keys(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
// GREATEST, LEAST or NULLIF. Null for other calls, and if the operands need no keys.
SqlResult<NodePtr> bind_keyed_choice(const Expr& call, Nodes operands, const ExpressionRules& rules);
// Replaces the operands of a search in an array by their keys. Returns the call for ARRAY_REMOVE, whose result must
// have the values, and otherwise null.
SqlResult<NodePtr> use_search_keys(const Expr& call, Nodes& operands, const ExpressionRules& rules);

}  // namespace highwater::sql
