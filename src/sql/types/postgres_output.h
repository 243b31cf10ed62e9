// Values in PostgreSQL's text format.
#pragma once

#include <string>

#include "sql/types/type.h"

namespace highwater::sql {

// The value is not NULL. A nested one is written as by value_text().
void append_postgres_output(std::string& out, const Value& value, const Type& type);

}  // namespace highwater::sql
