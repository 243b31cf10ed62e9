#include "connect/connectors/postgres/client/time_text.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <system_error>

#include "connect/api/scanning.h"
#include "serde/datetime/calendar.h"
#include "serde/datetime/time_zone.h"

namespace highwater::connect::postgres {
namespace {

constexpr std::int64_t us_per_second = 1'000'000;

// Also takes the separator, unless it is zero.
std::optional<std::int64_t> take_number(std::string_view& text, char separator = 0) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || number > 4 * std::int64_t{INT32_MAX} || number < 4 * std::int64_t{INT32_MIN})
    return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  return separator == 0 || skip_prefix(text, separator) ? std::optional(number) : std::nullopt;
}

// total += count * unit; false on overflow.
bool add_product(std::int64_t& total, std::int64_t count, std::int64_t unit) {
  return !__builtin_mul_overflow(count, unit, &count) && !__builtin_add_overflow(total, count, &total);
}

std::int64_t interval_unit(char letter, bool is_time) {
  constexpr std::int64_t month = us_per_day * 1461 / 48;
  if (is_time)
    return letter == 'H'   ? 3600 * us_per_second
           : letter == 'M' ? 60 * us_per_second
           : letter == 'S' ? us_per_second
                           : 0;
  return letter == 'Y' ? 12 * month : letter == 'M' ? month : letter == 'D' ? us_per_day : 0;
}

}  // namespace

std::optional<std::int64_t> parse_days(std::string_view text) {
  const auto year = take_number(text, '-');
  const auto month = take_number(text, '-');
  const auto day = take_number(text);
  if (!year || !month || !day) return std::nullopt;
  return datetime::days_from_civil({text.ends_with(" BC") ? 1 - *year : *year, *month, *day});
}

std::optional<std::int64_t> parse_time(std::string_view text) {
  const auto hour = take_number(text, ':');
  const auto minute = take_number(text, ':');
  const auto second = take_number(text);
  if (!hour || !minute || !second) return std::nullopt;
  std::int64_t time = take_fraction(text, 6);
  const int offset = text.empty() ? 0 : datetime::take_utc_offset(text).value_or(0);
  if (!add_product(time, (*hour * 3600) + (*minute * 60) + *second - offset, us_per_second)) return std::nullopt;
  return time;
}

std::optional<std::int64_t> parse_timestamp(std::string_view text) {
  const auto days = parse_days(text);
  auto time = parse_time(text.substr(text.find(' ') + 1));
  if (!days || !time || !add_product(*time, *days, us_per_day)) return std::nullopt;
  return time;
}

std::optional<std::int64_t> parse_interval(std::string_view text) {
  if (!text.starts_with('P')) return std::nullopt;
  std::int64_t total = 0;
  bool is_time = false;
  for (text.remove_prefix(1); !text.empty(); text.remove_prefix(1)) {
    if (text.front() == 'T') {
      is_time = true;
      continue;
    }
    const int sign = text.front() == '-' ? -1 : 1;
    const auto count = take_number(text);
    const std::int64_t fraction = take_fraction(text, 6);
    const std::int64_t unit = text.empty() ? 0 : interval_unit(text.front(), is_time);
    if (!count || unit == 0 || !add_product(total, *count, unit) || !add_product(total, fraction, sign))
      return std::nullopt;
  }
  return total;
}

std::string format_utc_time(std::int64_t time_us, int digits) {
  const std::int64_t of_day = datetime::floor_mod(time_us, us_per_day);
  const std::int64_t seconds = of_day / us_per_second;
  std::string fraction = fmt::format("{:06}", of_day % us_per_second);
  fraction.resize(std::max(fraction.find_last_not_of('0') + 1, static_cast<std::size_t>(std::clamp(digits, 0, 6))));
  return fmt::format("{:02}:{:02}:{:02}{}{}Z", seconds / 3600, seconds / 60 % 60, seconds % 60,
                     fraction.empty() ? "" : ".", fraction);
}

std::string format_utc_timestamp(std::int64_t time_us, int digits) {
  return datetime::format_iso_date(datetime::floor_div(time_us, us_per_day)) + "T" + format_utc_time(time_us, digits);
}

std::optional<std::string> utc_time_text(std::string_view text) {
  const auto time = parse_time(text);
  if (!time) return std::nullopt;
  return *time == us_per_day && text.starts_with("24") ? "24:00:00Z" : format_utc_time(*time, 0);
}

std::optional<std::string> utc_timestamp_text(std::string_view text, int digits) {
  const auto days = parse_days(text);
  const auto time = parse_time(text.substr(text.find(' ') + 1));
  if (!days || !time) return std::nullopt;
  return datetime::format_iso_date(*days + datetime::floor_div(*time, us_per_day)) + "T" +
         format_utc_time(*time, digits);
}

std::optional<std::string> full_interval_text(std::string_view text) {
  if (!skip_prefix(text, 'P')) return std::nullopt;
  std::string full = "P";
  for (const char unit : std::string_view("YMDTHMS")) {
    const std::size_t end = text.find_first_not_of("-.0123456789");
    const bool is_given = end != std::string_view::npos && text[end] == unit;
    if (unit != 'T') full += is_given ? text.substr(0, end) : "0";
    full += unit;
    if (is_given) text.remove_prefix(end + 1);
  }
  return text.empty() ? std::optional(full) : std::nullopt;
}

}  // namespace highwater::connect::postgres
