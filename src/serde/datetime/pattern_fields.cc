#include "serde/datetime/pattern_fields.h"

#include <array>
#include <span>

#include "serde/datetime/calendar.h"

namespace highwater::datetime {
namespace {

constexpr auto month_names =
    std::to_array<std::string_view>({"January", "February", "March", "April", "May", "June", "July", "August",
                                     "September", "October", "November", "December"});
constexpr auto weekday_names =
    std::to_array<std::string_view>({"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"});
constexpr auto short_quarters = std::to_array<std::string_view>({"Q1", "Q2", "Q3", "Q4"});
constexpr auto long_quarters =
    std::to_array<std::string_view>({"1st quarter", "2nd quarter", "3rd quarter", "4th quarter"});
constexpr auto short_eras = std::to_array<std::string_view>({"BC", "AD"});
constexpr auto long_eras = std::to_array<std::string_view>({"Before Christ", "Anno Domini"});
constexpr auto half_days = std::to_array<std::string_view>({"AM", "PM"});

std::int64_t days_since_sunday(std::int64_t days) { return floor_mod(days + 4, 7); }

std::int64_t week_based_year(std::int64_t days, Dialect dialect) {
  std::int64_t year = civil_from_days(days).year + 1;
  while (days < first_week_start(year, dialect)) --year;
  return year;
}

std::int64_t date_field_value(char letter, std::int64_t days, Dialect dialect) {
  const CivilDate date = civil_from_days(days);
  switch (letter) {
    case 'G':
      return date.year > 0 ? 1 : 0;
    case 'y':
      return date.year > 0 ? date.year : 1 - date.year;
    case 'u':
      return date.year;
    case 'Y':
      return week_based_year(days, dialect);
    case 'Q':
      return (date.month + 2) / 3;
    case 'M':
      return date.month;
    case 'w':
      return ((days - first_week_start(week_based_year(days, dialect), dialect)) / 7) + 1;
    case 'W':
      return (date.day + 12 - days_since_sunday(days)) / 7;
    case 'F':
      return (date.day + 6) / 7;
    case 'D':
      return days - days_from_civil({.year = date.year}) + 1;
    case 'd':
      return date.day;
    case 'g':
      return days + 40'587;
    case iso_weekday_letter:
      return days_since_sunday(days - 1) + 1;
    default:
      return days_since_sunday(days) + 1;
  }
}

}  // namespace

std::int64_t first_week_start(std::int64_t year, Dialect dialect) {
  const std::int64_t new_year = days_from_civil({.year = year});
  if (dialect == Dialect::joda) return new_year + 3 - days_since_sunday(new_year + 2);
  return new_year - days_since_sunday(new_year);
}

std::int64_t field_value(char letter, std::int64_t local_ms, Dialect dialect) {
  const std::int64_t ms = floor_mod(local_ms, ms_per_day);
  const std::int64_t hour = ms / 3'600'000;
  switch (letter) {
    case 'a':
      return hour / 12;
    case 'H':
      return hour;
    case 'k':
      return ((hour + 23) % 24) + 1;
    case 'K':
      return hour % 12;
    case 'h':
      return ((hour + 11) % 12) + 1;
    case 'm':
      return ms / 60'000 % 60;
    case 's':
      return ms / 1000 % 60;
    case millisecond_letter:
      return ms % 1000;
    case 'S':
    case 'n':
      return ms % 1000 * 1'000'000;
    case 'A':
      return ms;
    case 'N':
      return ms * 1'000'000;
    default:
      return date_field_value(letter, floor_div(local_ms, ms_per_day), dialect);
  }
}

std::optional<std::string_view> field_name(const DatePattern::Part& part, std::int64_t value) {
  const auto pick = [&](std::span<const std::string_view> names,
                        std::int64_t first) -> std::optional<std::string_view> {
    const auto index = static_cast<std::size_t>(value - first);
    if (index >= names.size()) return std::nullopt;
    return part.count == 4 ? names[index] : names[index].substr(0, part.count < 4 ? 3 : 1);
  };
  switch (part.letter) {
    case 'G':
      return pick(part.count < 4 ? short_eras : long_eras, 0);
    case 'Q':
      return pick(part.count < 4 ? short_quarters : long_quarters, 1);
    case 'M':
      return pick(month_names, 1);
    case 'a':
      return pick(half_days, 0);
    default:
      return pick(weekday_names, 1);
  }
}

}  // namespace highwater::datetime
