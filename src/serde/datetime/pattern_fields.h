// What formatting and parsing of date patterns share. Private to this module.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "serde/datetime/date_pattern.h"

namespace highwater::datetime {

// Letters for the fields that only the older dialects have.
inline constexpr char millisecond_letter = 'i';
inline constexpr char iso_weekday_letter = 'j';

// The numeric value of a field at a local time. A fraction of a second is in nanoseconds.
std::int64_t field_value(char letter, std::int64_t local_ms, Dialect dialect);
// The name of that value in the style of `part`, or nothing if it is out of range.
std::optional<std::string_view> field_name(const DatePattern::Part& part, std::int64_t value);
// The first day of week 1.
std::int64_t first_week_start(std::int64_t year, Dialect dialect);

}  // namespace highwater::datetime
