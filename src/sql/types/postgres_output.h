// Values in PostgreSQL's text format.
#pragma once

#include <string>
#include <string_view>

#include "sql/syntax/expression.h"  // IWYU pragma: export
#include "sql/types/postgres_time.h"

namespace highwater::sql {

// A map, a struct, or an array of nested values.
inline bool is_postgres_json(const Type& type) {
  return type.is_nested() && (!type.is(TypeKind::array) || type.element().is_nested());
}

// The value is not NULL. A nested one is written as by value_text().
void append_postgres_output(std::string& out, const Value& value, const Type& type);
// The same by its database type: an instant in `zone`, an interval, a real, a numeric without its filling zeros, an
// array of those, or JSON.
void append_typed_output(std::string& out, const Value& value, const Type& type, const TimeZone& zone);

}  // namespace highwater::sql
