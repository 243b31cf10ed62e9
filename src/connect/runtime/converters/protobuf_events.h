// Change events in Protobuf, whose schemas have neither Connect's full names nor the names of semantic types, such as
// io.debezium.time.MicroTimestamp. Sinks recognize an event, and the unit of a time, by those names. Pure.
#pragma once

#include <string_view>

#include "connect/api/record.h"

namespace highwater::connect {

// An envelope whose Protobuf fields will state their semantic types. Any other schema stays as it is, also a row that
// the source has flattened: sinks have made their columns for its plain types.
Schema with_stated_names(const Schema& captured);
// For a schema that was read from Protobuf. Any other than an envelope stays as it is.
Schema with_restored_names(const Schema& read, std::string_view topic);

}  // namespace highwater::connect
