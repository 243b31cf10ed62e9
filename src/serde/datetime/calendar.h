// The proleptic Gregorian calendar, and ISO 8601 text. Times are milliseconds since 1970-01-01T00:00:00.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::datetime {

inline constexpr std::int64_t ms_per_day = 86'400'000;

// The divisor is positive.
constexpr std::int64_t floor_div(std::int64_t value, std::int64_t divisor) {
  return (value / divisor) - (value % divisor < 0 ? 1 : 0);
}
constexpr std::int64_t floor_mod(std::int64_t value, std::int64_t divisor) {
  return ((value % divisor) + divisor) % divisor;
}

struct CivilDate {
  std::int64_t year = 1970;
  std::int64_t month = 1;
  std::int64_t day = 1;
};

CivilDate civil_from_days(std::int64_t days);
// A month or day out of range carries over.
std::int64_t days_from_civil(const CivilDate& date);

std::string format_iso_date(std::int64_t days);          // 2024-02-29
std::string format_iso_time(std::int64_t ms_of_day);     // as Java's LocalTime: 13:25, 13:25:01 or 13:25:01.500
std::string format_iso_timestamp(std::int64_t time_ms);  // 2024-02-29T13:25:00.000

// Trailing parts may be missing: "2024", "2024-02-29T13", "13:25". A timestamp may end with an offset.
std::optional<std::int64_t> parse_iso_date(std::string_view text);
std::optional<std::int64_t> parse_iso_time(std::string_view text);
std::optional<std::int64_t> parse_iso_timestamp(std::string_view text);

}  // namespace highwater::datetime
