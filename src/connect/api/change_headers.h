// Headers that accompany change events. docs/dev/formats/connectors.md describes those that reach Kafka.
#pragma once

#include <string_view>

#include "serde/cdc/event.h"
#include "serde/cdc/headers.h"

namespace highwater::connect {

// -- From a source --

using cdc::is_captured_schema;
using cdc::operation_header;
using cdc::partition_ends_header;
using cdc::repair_header;
using cdc::reread_begin_header;
using cdc::reread_end_header;

// A parameter of a schema, not a header: an optional column's default as JSON. A declared copy has it in place of the
// schema's default, with which converters and transforms would replace null.
inline constexpr std::string_view default_parameter = "__highwater.default";

// Of a record that describes an empty table. The worker registers its schemas and creates its topic, but does not send
// it.
inline constexpr std::string_view schemas_only_header = "__highwater.schemas.only";

// -- From a sink's transform to the connector; they never reach Kafka --

// The row before an update.
inline constexpr std::string_view old_row_header = "__highwater.before";
// The event's source block.
inline constexpr std::string_view source_block_header = "__highwater.source";
// Without a value: the event's key had several fields, and the transforms have left a single value.
inline constexpr std::string_view partial_key_header = "__highwater.key.partial";

}  // namespace highwater::connect
