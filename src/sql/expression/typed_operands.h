// PostgreSQL's rules for the types that have the form of text or of a number (see is_captured_type()). Private to this
// module.
#pragma once

#include <string_view>

#include "sql/expression/binder.h"
#include "sql/expression/node.h"

namespace highwater::sql {

// typed_operands.cc
// Gives quoted literals such a type, and removes it where the operation takes text or a number. Returns the type that
// the result gets back, or that of NULL.
SqlResult<Type> adapt_typed_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules);
NodePtr with_typed_result(const NodePtr& node, const Type& adapted);
// The function that an operator calls if its first operand is JSON, or nothing. For `||`, see count_jsonb_parts().
std::string_view json_function_for(const Expr& expr, const Nodes& operands);
// How many of the first operands of `||` are concatenated as jsonb.
SqlResult<std::size_t> count_jsonb_parts(const Expr& call, const Nodes& operands);

// typed_casts.cc
// To one of these types, from text or from an integer. A constant that fails is an error.
SqlResult<NodePtr> typed_conversion(const NodePtr& node, const Type& to);
// A cast to one of these types, from a jsonb to a number or a boolean, or from an inet to text. Null for any other.
SqlResult<NodePtr> bind_typed_cast(const Expr& cast, const NodePtr& operand, const Scope& scope);
// Unlike its output, the text of an inet always has the length of its prefix.
NodePtr address_text_node(const NodePtr& address);

}  // namespace highwater::sql
