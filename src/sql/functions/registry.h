// Finds the built-in functions by name and argument types.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string_view>
#include <vector>

#include "sql/functions/aggregate_definition.h"
#include "sql/functions/scalar.h"

namespace highwater::sql {

// Neither pointer is set for a function that takes a lambda: the binder implements those.
struct Overload {
  std::string_view signature;
  const ScalarFunction* scalar = nullptr;
  const AggregateDefinition* aggregate = nullptr;
};

struct FunctionEntry {
  std::string_view category;  // as in SHOW FUNCTIONS; AGGREGATE and TABLE are categories too
  std::vector<Overload> overloads;
  bool is_reserved = false;  // otherwise CREATE FUNCTION may take the name, as it could before this function existed
};

const std::map<std::string_view, FunctionEntry>& all_functions();
SqlResult<const FunctionEntry*> find_function(std::string_view name, Position position);

struct ResolvedFunction {
  Overload overload;
  SignatureMatch match;
};
SqlResult<ResolvedFunction> resolve_function(const Expr& call, std::span<const Argument> arguments);
// The same under PostgreSQL's rules, where some functions have other types or results, and a few more exist.
SqlResult<ResolvedFunction> resolve_postgres_function(const Expr& call, std::span<const Argument> arguments);
bool has_postgres_override(std::string_view name);
// Requires that `system` has the function.
SqlResult<ResolvedFunction> resolve_system_function(const Expr& call, std::span<const Argument> arguments,
                                                    const SystemFunctions& system);
// "Use A(...) or A(...)."
std::string usage_of(const FunctionEntry& entry);

}  // namespace highwater::sql
