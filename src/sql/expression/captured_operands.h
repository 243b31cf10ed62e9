// PostgreSQL's rules for json, jsonb, uuid, smallint and enums (see is_captured_type()). Private to this module.
#pragma once

#include <string_view>

#include "sql/expression/binder.h"
#include "sql/expression/node.h"

namespace highwater::sql {

// captured_operands.cc
// Gives quoted literals such a type, replaces values by their sort keys where they are compared, and removes the type
// where the operation takes text or an integer. Returns what with_captured_result() needs.
SqlResult<Type> adapt_captured_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
NodePtr with_captured_result(const NodePtr& node, const Type& adapted);
// The function that an operator calls if its first operand is JSON, or nothing. For `||`, see count_jsonb_parts().
std::string_view json_function_for(const Expr& expr, const Nodes& operands);
// How many of the first operands of `||` are concatenated as jsonb.
SqlResult<std::size_t> count_jsonb_parts(const Expr& call, const Nodes& operands);

// captured_casts.cc
// JSON, JSONB, UUID or SMALLINT.
std::optional<Type> captured_type_named(std::string_view name);
// To one of these types, from text or from an integer. A constant that fails is an error.
SqlResult<NodePtr> captured_conversion(const NodePtr& node, const Type& to);
// A cast to one of these types, or from a jsonb to a number or a boolean. Null for any other.
SqlResult<NodePtr> bind_captured_cast(const Expr& cast, const NodePtr& operand, const Scope& scope);
// Both return the node itself unless its type has_sort_key(). The first also reads a STRUCT's fields.
NodePtr sort_key_node(const NodePtr& node, const ExpressionRules& rules);
NodePtr keyed_value_node(const NodePtr& node, const ExpressionRules& rules);

}  // namespace highwater::sql
