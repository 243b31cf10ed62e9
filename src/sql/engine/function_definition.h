// Turns CREATE FUNCTION into a function, and tells which functions and types a query depends on.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "sql/catalog/catalog.h"

namespace highwater::sql {

SqlResult<DefinedFunction> define_function(const Statement& statement, const Catalog& catalog);
// Those that the query calls directly.
DefinedFunctions functions_called_by(const Query& query, const Catalog& catalog);
// May also return types that only have the name of a column.
std::map<std::string, Type> types_named_in(std::string_view statement, const Catalog& catalog);
// The names of `before` that have another definition in `after`.
std::set<std::string> redefined_functions(const DefinedFunctions& before, const DefinedFunctions& after);

}  // namespace highwater::sql
