// Times of the years 0 to 9999 as strings of ISO 8601 in UTC. Private to this module.
#pragma once

#include <cstdint>

#include "connect/api/record.h"

namespace highwater::connect::mysql_types {

inline constexpr std::int64_t us_per_day = 86'400'000'000;

// 2024-02-29T13:25:01.500Z, with `digits` after the point.
Value zoned_timestamp(std::int64_t microseconds, int digits);
// From ...:01.500Z to ...:01.5Z, and from ...:01.000Z to ...:01Z.
Value without_trailing_zeros(const Value& timestamp);

}  // namespace highwater::connect::mysql_types
