// The schemas with which Protobuf keeps what the mapping of Confluent's converter loses. Pure.
#pragma once

#include "connect/api/record.h"

namespace highwater::connect {

// For writing: an optional array or map tells null from empty; see serde/protobuf/model.h.
Schema with_nullable_lists(const Schema& schema);
// For reading: timestamps and times are Avro's timestamp-micros and time-micros.
Schema with_microseconds(const Schema& schema);

}  // namespace highwater::connect
