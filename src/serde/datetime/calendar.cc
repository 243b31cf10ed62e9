#include "serde/datetime/calendar.h"

#include <absl/time/civil_time.h>
#include <fmt/core.h>

#include <chrono>
#include <cstdlib>

#include "common/foundation/base/whole_number.h"
#include "serde/datetime/time_zone.h"

namespace highwater::datetime {
namespace {

// Consumes `prefix` and `width` digits. Leaves `field` alone at the end of the text.
bool take_iso_field(std::string_view& text, std::string_view prefix, std::size_t width, std::int64_t& field) {
  if (text.empty() && !prefix.empty()) return true;
  if (!text.starts_with(prefix) || text.size() < prefix.size() + width) return false;
  const auto number = whole_number<std::uint32_t>(text.substr(prefix.size(), width));
  text.remove_prefix(prefix.size() + width);
  field = number.value_or(0);
  return number.has_value();
}

std::string full_iso_time(std::int64_t ms) {
  return fmt::format("{:02}:{:02}:{:02}.{:03}", ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60, ms % 1000);
}

}  // namespace

CivilDate civil_from_days(std::int64_t days) {
  // The standard calendar is faster, but ends with the year 32767.
  if (days > -10'000'000 && days < 10'000'000) {
    const std::chrono::year_month_day near{std::chrono::sys_days(std::chrono::days(days))};
    return {int{near.year()}, unsigned{near.month()}, unsigned{near.day()}};
  }
  const absl::CivilDay date = absl::CivilDay() + days;
  return {date.year(), date.month(), date.day()};
}

std::int64_t days_from_civil(const CivilDate& date) {
  return absl::CivilDay(date.year, date.month, date.day) - absl::CivilDay();
}

std::string format_iso_date(std::int64_t days) {
  const CivilDate date = civil_from_days(days);
  const char* sign = date.year > 9999 ? "+" : "";
  return fmt::format("{}{:04}-{:02}-{:02}", date.year < 0 ? "-" : sign, std::abs(date.year), date.month, date.day);
}

std::string format_iso_time(std::int64_t ms_of_day) {
  std::string text = full_iso_time(floor_mod(ms_of_day, ms_per_day));
  if (ms_of_day % 1000 == 0) text.resize(ms_of_day % 60'000 == 0 ? 5 : 8);
  return text;
}

std::string format_iso_timestamp(std::int64_t time_ms) {
  return format_iso_date(floor_div(time_ms, ms_per_day)) + "T" + full_iso_time(floor_mod(time_ms, ms_per_day));
}

std::optional<std::int64_t> parse_iso_date(std::string_view text) {
  CivilDate date;
  if (!take_iso_field(text, "", 4, date.year) || !take_iso_field(text, "-", 2, date.month) ||
      !take_iso_field(text, "-", 2, date.day) || !text.empty()) {
    return std::nullopt;
  }
  const std::int64_t days = days_from_civil(date);
  if (civil_from_days(days).month != date.month) return std::nullopt;
  return days;
}

std::optional<std::int64_t> parse_iso_time(std::string_view text) {
  std::int64_t hour = 0;
  std::int64_t minute = 0;
  std::int64_t second = 0;
  std::int64_t fraction = 0;
  if (!take_iso_field(text, "", 2, hour) || !take_iso_field(text, ":", 2, minute) ||
      !take_iso_field(text, ":", 2, second) || hour > 23 || minute > 59 || second > 59) {
    return std::nullopt;
  }
  std::size_t digits = text.empty() ? 0 : text.size() - 1;
  if (digits > 9 || !take_iso_field(text, ".", digits, fraction)) return std::nullopt;
  for (; digits < 9; ++digits) fraction *= 10;
  return (((hour * 3600) + (minute * 60) + second) * 1000) + (fraction / 1'000'000);
}

std::optional<std::int64_t> parse_iso_timestamp(std::string_view text) {
  const std::size_t separator = text.find('T');
  const auto days = parse_iso_date(text.substr(0, separator));
  if (!days) return std::nullopt;
  if (separator == std::string_view::npos || separator + 1 == text.size()) return *days * ms_per_day;
  text.remove_prefix(separator + 1);
  const std::string_view time_text = text.substr(0, text.find_first_of("Z+-"));
  // 24:00 is the end of the day.
  const bool is_end = time_text.starts_with("24") && parse_iso_time(fmt::format("00{}", time_text.substr(2))) == 0;
  const auto time = is_end ? std::optional(ms_per_day) : parse_iso_time(time_text);
  text.remove_prefix(time_text.size());
  const auto offset = text.empty() ? std::optional(0) : take_utc_offset(text);
  if (!time || !offset || !text.empty()) return std::nullopt;
  return (*days * ms_per_day) + *time - (std::int64_t{*offset} * 1000);
}

}  // namespace highwater::datetime
