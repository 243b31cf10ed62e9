// The logical types of Connect, Avro and Debezium that have a matching type in Iceberg.
#pragma once

#include <highwater/serde/schema.h>

#include <cstdint>
#include <optional>

#include "connect/connectors/iceberg/table/schema.h"
#include "serde/cdc/types.h"

namespace highwater::connect::iceberg {

struct LogicalType {
  Kind kind = Kind::int64;
  std::int64_t unit_ns = 0;  // of a number that counts time
};

// Nothing for a plain type. A duration is an int64 with a unit.
std::optional<LogicalType> logical_type_of(const serde::Schema& schema);

}  // namespace highwater::connect::iceberg
