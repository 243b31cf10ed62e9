#include "sql/types/interval_value.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "serde/datetime/calendar.h"

namespace highwater::sql {
namespace {

using datetime::ms_per_day;

constexpr int length_scale = 3, months_scale = 15, days_scale = 27;

serde::Decimal rounded_to_scale(const serde::Decimal& number, int scale) {
  return number.with_scale(scale, serde::Rounding::half_up).value_or(serde::Decimal());
}

// How many units of the given place the number has.
std::optional<std::int64_t> in_units_of(const serde::Decimal& number, int scale) {
  return (number * serde::Decimal(1, -scale)).to_int();
}

serde::Decimal length_of_days(std::int64_t months, std::int64_t days) {
  return serde::Decimal((months * days_per_month) + days) * serde::Decimal(ms_per_day);
}

std::optional<Interval> calendar_interval_parts(const serde::Decimal& number) {
  const serde::Decimal length = rounded_to_scale(number, length_scale);
  const serde::Decimal both = number - length;
  const serde::Decimal of_months = rounded_to_scale(both, months_scale);
  const std::int64_t months = in_units_of(of_months, months_scale).value_or(0);
  const std::int64_t days = in_units_of(both - of_months, days_scale).value_or(0);
  const std::optional<std::int64_t> time = in_units_of(length - length_of_days(months, days), length_scale);
  return time ? Interval::of(months, days, *time) : std::nullopt;
}

// From January 31, a month leads to the end of February.
std::int64_t months_later(std::int64_t local, std::int64_t months) {
  const auto [year, month, day] = datetime::civil_from_days(datetime::floor_div(local, ms_per_day));
  const std::int64_t date = std::min(datetime::days_from_civil({year, month + months, day}),
                                     datetime::days_from_civil({year, month + months + 1, 1}) - 1);
  return (date * ms_per_day) + datetime::floor_mod(local, ms_per_day);
}

}  // namespace

Type calendar_interval_type() {
  constexpr int whole_digits = 22;  // a sum may exceed the 19 of an interval, and must still be written
  return Type::decimal(whole_digits + days_scale, days_scale)
      .with_database_type({DatabaseType::Kind::calendar_interval});
}

std::optional<Interval> interval_of(const Value& value) {
  if (value.type() == serde::Type::string) return read_interval_text(value.as_string());
  if (value.type() == serde::Type::decimal) return calendar_interval_parts(value.as_decimal());
  return Interval::of(0, value.as_int() / ms_per_day, __int128_t{value.as_int() % ms_per_day} * 1000);
}

Value calendar_interval(const Interval& interval) {
  using serde::Decimal;
  return Value::decimal(length_of_days(interval.months, interval.days) + Decimal(interval.microseconds, length_scale) +
                        Decimal(interval.months, months_scale) + Decimal(interval.days, days_scale));
}

std::optional<Value> as_duration(const Interval& interval) {
  Value length = Value::int64((interval.days * ms_per_day) + (interval.microseconds / 1000));
  return interval_of(length) == interval ? std::optional(std::move(length)) : std::nullopt;
}

serde::Decimal interval_length(const Value& value) { return rounded_to_scale(value.as_decimal(), length_scale); }

void append_interval(std::string& out, const Interval& interval) {
  const std::size_t start = out.size();
  bool follows_minus = false;
  const auto append_sign = [&](std::int64_t number) {
    if (out.size() > start) out += ' ';
    if (number < 0 || follows_minus) out += number < 0 ? '-' : '+';
    follows_minus = number < 0;
  };
  for (const auto& [count, unit] :
       {std::pair{interval.months / 12, "year"}, {interval.months % 12, "mon"}, {interval.days, "day"}}) {
    if (count == 0) continue;
    append_sign(count);
    out += fmt::format("{} {}{}", std::abs(std::int64_t{count}), unit, count == 1 ? "" : "s");
  }
  if (interval.microseconds == 0 && out.size() > start) return;
  append_sign(interval.microseconds);
  const std::int64_t seconds = std::abs(interval.microseconds / us_per_second);
  out += fmt::format("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
  if (const std::int64_t fraction = std::abs(interval.microseconds % us_per_second); fraction != 0) {
    out += fmt::format(".{:06}", fraction);
    out.resize(out.find_last_not_of('0') + 1);
  }
}

// The steps and their rounding are PostgreSQL's, so that the last microsecond is the same.
std::optional<Interval> scaled_interval(const Interval& interval, char op, double factor) {
  constexpr double seconds_per_day = 86'400;
  const auto scaled = [&](double number) { return op == '*' ? number * factor : number / factor; };
  const auto to_six_places = [](double number) { return std::nearbyint(number * 1e6) / 1e6; };
  const double months = scaled(interval.months), days = scaled(interval.days);
  if (!(std::abs(months) < 0x1p32 && std::abs(days) < 0x1p32)) return std::nullopt;
  const double month_days = to_six_places((months - std::trunc(months)) * days_per_month);
  const double seconds =
      to_six_places((days - std::trunc(days) + month_days - std::trunc(month_days)) * seconds_per_day);
  const double carried_days = std::trunc(seconds / seconds_per_day);
  const double time = std::nearbyint(scaled(static_cast<double>(interval.microseconds)) +
                                     ((seconds - (carried_days * seconds_per_day)) * 1e6));
  if (!(std::abs(time) < 0x1p63)) return std::nullopt;
  return Interval::of(static_cast<std::int64_t>(months),
                      static_cast<std::int64_t>(std::trunc(days) + carried_days + std::trunc(month_days)),
                      static_cast<std::int64_t>(time));
}

std::optional<Microseconds> time_after(PreciseTime start, const Interval& interval, const TimeZone& zone) {
  std::int64_t& time = start.milliseconds;
  constexpr std::int64_t max_time = std::int64_t{1} << 61;  // the longest interval can be added to it
  if (time > max_time || time < -max_time) return std::nullopt;
  if (interval.months != 0) time = instant_of(months_later(zone.to_local(time), interval.months), zone);
  if (interval.days != 0) time = instant_of(zone.to_local(time) + (interval.days * ms_per_day), zone);
  return start.total() + interval.microseconds;
}

}  // namespace highwater::sql
