// The meaning of Debezium's logical types, and what a copy's column would lose once the source's has another type.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "serde/cdc/members.h"

namespace highwater::cdc {

struct TimeType {
  enum class Kind : std::uint8_t { date, time, timestamp, zoned_timestamp, duration };
  Kind kind = Kind::timestamp;
  std::int64_t unit_ns = 0;  // of a number; 0 for a text in ISO 8601
};
// Nothing unless the schema has the name and the type of one in io.debezium.time.
std::optional<TimeType> time_type_of(const Schema& schema);
// Type::date, time or timestamp; int64 for a duration.
Type model_type(TimeType type);
// As that type, rounded down to milliseconds; a duration keeps its unit. Null stays null. Nothing for a malformed text
// and for PostgreSQL's infinities.
std::optional<Value> model_value(const Value& value, TimeType type);

// The struct of a scale and an unscaled value, for a number without a declared scale.
bool is_variable_decimal(const Schema& schema);
// Nothing if it is malformed or has too many digits.
std::optional<serde::Decimal> variable_decimal(const Value& value);

// Whether a column of numbers would drop a part of the text: spaces, a plus sign, or leading zeros.
bool is_padded_number(std::string_view text);
enum class NumberColumn : std::uint8_t { integers, fractions };
// Whether such a column, if it converts the value or the elements of an array, reads back as something else.
bool changes_as_number(const Value& value, NumberColumn column);

}  // namespace highwater::cdc
