// Change events in Protobuf, whose schemas have neither Connect's full names nor the names of semantic types, such as
// io.debezium.time.MicroTimestamp. Sinks recognize an event, and the unit of a time, by those names. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "connect/api/record.h"

namespace highwater::connect {

enum class NamedRows : std::uint8_t { of_envelopes, all };

// The schema whose Protobuf fields will state the semantic types of its rows.
Schema with_stated_names(const Schema& captured, NamedRows rows);
// For a schema that was read from Protobuf.
Schema with_restored_names(const Schema& read, std::string_view topic);

}  // namespace highwater::connect
