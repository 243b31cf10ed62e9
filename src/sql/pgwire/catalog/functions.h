// The functions of SystemCatalog. The overloads of one name are adjacent.
#pragma once

#include <span>

#include "sql/functions/system_functions.h"

namespace highwater::sql::pg {

// They need only their arguments.
ScalarFunctions quoting_functions();
// They need the settings too.
ScalarFunctions session_functions();
// They need the sources too.
ScalarFunctions relation_functions();
// They need the user's rights on the sources too.
ScalarFunctions privilege_functions();

// A `refine` for a result of a system type.
template <Oid type>
SqlResult<void> gives(SignatureMatch& match, std::span<const Argument> /*arguments*/) {
  match.result = system_type(match.result, type);
  return {};
}

}  // namespace highwater::sql::pg
