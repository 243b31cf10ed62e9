// Rows hold a char(n) without its trailing spaces, because those do not count in comparisons.
#pragma once

#include "sql/types/type.h"

namespace highwater::sql {

// Both work at any depth.
bool has_padding(const Type& type);
// Returns the value as the database shows it.
Value with_padding(Value value, const Type& type);

}  // namespace highwater::sql
