// Enums and jsonb are strings whose order is not that of their text. They are sorted and compared by keys.
#pragma once

#include "common/foundation/base/result.h"
#include "sql/types/database_type.h"

namespace highwater::sql {

// PostgreSQL does not compare a json, but a jsonb that Debezium has captured is taken for one.
inline bool has_sort_key(const Type& type) { return is_enum(type) || is_json_text(type); }

// A string. Fails for a label that the type lacks. NULL stays NULL, here and below.
Result<Value> sort_key_of(const Value& value, const Type& type);
// The key followed by the value, for functions that choose one of their arguments.
Result<Value> with_sort_key(const Value& value, const Type& type);
Value without_sort_key(const Value& keyed);

}  // namespace highwater::sql
