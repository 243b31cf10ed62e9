// The names of database types, and the forms in which their values are compared.
#pragma once

#include <string>
#include <string_view>

#include "sql/types/type.h"

namespace highwater::sql {

// The names are those of cdc::column_types_header, and are stored in commands. Any other name is opaque.
DatabaseType parse_database_type(std::string_view name);
std::string database_type_name(DatabaseType type);

// The form that rows have of a string, or of the strings in an array.
Value canonical_value(const Value& value, DatabaseType type);
// The string as the database stores it.
Value padded_value(const Value& value, DatabaseType type);

}  // namespace highwater::sql
