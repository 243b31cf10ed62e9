// What stands for a TOAST value that an update left unchanged, and that PostgreSQL therefore did not send. The source
// writes it, and the sink recognizes it.
#pragma once

#include <string_view>
#include <vector>

#include "connect/api/record.h"

namespace highwater::connect::postgres {

inline constexpr char default_placeholder[] = "__debezium_unavailable_value";

// The form of `placeholder` in a field of this schema; see docs/formats/connectors.md. It equals Debezium's
// (UnchangedToastedPlaceholder) where that has one. Null for the types that are never stored out of line.
Value unavailable_value(const Schema& schema, std::string_view placeholder);
// For an hstore that is sent as JSON, whose schema is that of any JSON.
Value unavailable_hstore(std::string_view placeholder);
// All that a field of this schema may have, also from older releases.
std::vector<Value> unavailable_forms(const Schema& schema, std::string_view placeholder);

}  // namespace highwater::connect::postgres
