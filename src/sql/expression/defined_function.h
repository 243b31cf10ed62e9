// A scalar function that CREATE FUNCTION has defined. Its body is bound once, with the types and functions of that
// moment, and callers share it. So a later change reaches no existing caller, and no call can be recursive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sql/types/type.h"

namespace highwater::sql {

// Of a body with all its calls expanded, and of the expanded calls of any other expression.
inline constexpr std::size_t max_expanded_terms = 10'000;

class ExprNode;

struct DefinedFunction {
  std::string name;
  std::vector<Type::Field> parameters;
  Type result;
  std::string statement;
  std::shared_ptr<const ExprNode> body;  // its row holds the arguments
  std::set<std::string> callees;         // the defined functions that it reaches
  std::string fingerprint;               // equal for equal definitions, including the types and functions that they use
  std::size_t terms = 0;                 // with all calls expanded; at most max_expanded_terms
  std::uint32_t depth = 0;               // the same; at most max_expression_depth
  bool is_deterministic = true;

  // "AREA(W DOUBLE, H DOUBLE) DOUBLE"
  std::string signature() const;
};

using DefinedFunctions = std::map<std::string, std::shared_ptr<const DefinedFunction>, std::less<>>;

// Adds those of `all` that `expr` calls directly. `expr` may be null.
void find_called(const ExprPtr& expr, const DefinedFunctions& all, DefinedFunctions& called);

}  // namespace highwater::sql
