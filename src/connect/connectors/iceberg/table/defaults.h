// The default values of columns (table specification, "Default values" and "JSON single-value serialization").
#pragma once

#include <optional>

#include "connect/connectors/iceberg/table/schema.h"

namespace highwater::connect::iceberg {

// As in a row. Nothing if the JSON is no value of the column's type.
std::optional<Value> parse_default(const Field& column, const Json& json);

}  // namespace highwater::connect::iceberg
