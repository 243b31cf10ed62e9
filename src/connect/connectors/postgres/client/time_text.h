// PostgreSQL's output for times, with DateStyle ISO and IntervalStyle iso_8601. Times are in microseconds.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace highwater::connect::postgres {

inline constexpr std::int64_t us_per_day = 86'400'000'000;

// Days since 1970, of a date or a timestamp.
std::optional<std::int64_t> parse_days(std::string_view text);
// Since midnight. An offset, if any, is subtracted.
std::optional<std::int64_t> parse_time(std::string_view text);
std::optional<std::int64_t> parse_timestamp(std::string_view text);
// A month counts as Debezium counts it.
std::optional<std::int64_t> parse_interval(std::string_view text);

// 13:25:00.5Z, with at least `digits` digits of the fraction.
std::string format_utc_time(std::int64_t time_us, int digits);
std::string format_utc_timestamp(std::int64_t time_us, int digits);

// From PostgreSQL's text to Debezium's, over the whole range of the type.
std::optional<std::string> utc_time_text(std::string_view text);
std::optional<std::string> utc_timestamp_text(std::string_view text, int digits);
std::optional<std::string> full_interval_text(std::string_view text);  // P1Y0M3DT4H0M6.78S

}  // namespace highwater::connect::postgres
