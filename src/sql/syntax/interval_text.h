// PostgreSQL's interval, and its input.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "sql/syntax/expression.h"

namespace highwater::sql {

inline constexpr std::int64_t us_per_second = 1'000'000;
inline constexpr std::int64_t us_per_hour = 3600 * us_per_second;
inline constexpr std::int64_t us_per_day = 24 * us_per_hour;
// Where a month needs a length, as in a comparison.
inline constexpr std::int64_t days_per_month = 30;

// The parts are independent, since a month has no fixed number of days, nor a day of hours.
struct Interval {
  std::int32_t months = 0;
  std::int32_t days = 0;
  std::int64_t microseconds = 0;

  // Nothing if a part is out of range.
  static std::optional<Interval> of(__int128_t months, __int128_t days, __int128_t microseconds);
  bool operator==(const Interval&) const = default;
};

// "1 year 2 mons -3 days 04:05:06.5", "@ 1.5 weeks ago", "1-2 3 4:05", "90" (seconds) or "P1Y2M3DT4H5M6.5S".
std::optional<Interval> read_interval_text(std::string_view text);
// Whether the expression is an interval that is written with months or years.
bool is_interval_of_months(const Expr& expr);

}  // namespace highwater::sql
