// Values as the text that Apache Kafka Connect writes for them. Times are in UTC.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "connect/api/record.h"

namespace highwater::connect {

// Java's toString(), as in StringConverter and the file sink: Struct{id=1,tags=[a, b]}. Bytes stay as they are.
void append_java_text(std::string& out, const Value& value, const Schema& schema);
// Values.convertToString(), as in headers: like JSON, but without quotes around times and a top-level string.
std::string literal_text(const Value& value, const Schema& schema = {});
// The reverse for null, booleans, numbers and JSON. Anything else is a string.
TypedValue parse_literal(std::string_view text);
// Debezium's schema.name.adjustment.mode=avro: an underscore replaces what Avro forbids in a name with dots.
std::string avro_full_name(std::string_view name);
// Of a date, time or timestamp.
std::int64_t epoch_milliseconds(const Value& value);

}  // namespace highwater::connect
