// Values in PostgreSQL's text format.
#pragma once

#include <string>

#include "sql/types/postgres_time.h"

namespace highwater::sql {

// The value is not NULL. A nested one is written as by value_text().
void append_postgres_output(std::string& out, const Value& value, const Type& type);
// The same by its database type: an instant in `zone`, an interval, a real, a numeric without its filling zeros, or
// an array of those.
void append_typed_output(std::string& out, const Value& value, const Type& type, const TimeZone& zone);

}  // namespace highwater::sql
