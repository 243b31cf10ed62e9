// Converts a record's value to the primitive type of a column, if nothing of it is lost but the digits of a time
// beyond the column's unit.
#pragma once

#include <highwater/serde/schema.h>

#include <optional>

#include "connect/connectors/iceberg/table/schema.h"

namespace highwater::connect::iceberg {

// `value` is not null, and `schema` may be none. The result is as described at Kind.
std::optional<Value> to_primitive(const Field& column, const Value& value, const serde::Schema& schema);

}  // namespace highwater::connect::iceberg
