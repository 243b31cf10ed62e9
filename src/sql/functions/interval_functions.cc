#include "sql/functions/interval_functions.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <memory>

#include "serde/datetime/calendar.h"
#include "sql/functions/counted_sum.h"

namespace highwater::sql {
namespace {

Value interval_result(const Call& call, const std::optional<Interval>& interval) {
  return interval ? calendar_interval(*interval) : call.fail(interval_out_of_range);
}

Value interval_of_fields(const Call& call) {
  const auto field = [&](std::size_t index) { return __int128_t{call.integer_or(index, 0)}; };
  const double microseconds = call.has(6) ? std::nearbyint(call.number(6) * 1e6) : 0;
  if (!(std::abs(microseconds) < 0x1p63)) return call.fail(interval_out_of_range);
  return interval_result(call, Interval::of((field(0) * 12) + field(1), (field(2) * 7) + field(3),
                                            (((field(4) * 60) + field(5)) * 60 * us_per_second) +
                                                static_cast<std::int64_t>(microseconds)));
}

// As in PostgreSQL, a borrowed month is that of the earlier time.
Value age_between(const Call& call) {
  using datetime::ms_per_day;
  constexpr std::int64_t max_time = std::int64_t{1} << 61;
  const auto local_time = [&](std::size_t index) {
    const std::int64_t time = time_of(call[index]).milliseconds;
    return is_instant(call.match.types[index]) ? call.match.zone.to_local(time) : time;
  };
  const bool is_negative = time_of(call[0]).total() < time_of(call[1]).total();
  const int microseconds = (time_of(call[0]).microseconds - time_of(call[1]).microseconds) * (is_negative ? -1 : 1);
  const std::int64_t later = local_time(is_negative ? 1 : 0), earlier = local_time(is_negative ? 0 : 1);
  if (earlier < -max_time || later > max_time) return call.fail("The time is out of range");
  const datetime::CivilDate from = datetime::civil_from_days(datetime::floor_div(earlier, ms_per_day));
  const datetime::CivilDate to = datetime::civil_from_days(datetime::floor_div(later, ms_per_day));
  std::int64_t months = ((to.year - from.year) * 12) + to.month - from.month;
  std::int64_t rest = ((((to.day - from.day) * ms_per_day) + datetime::floor_mod(later, ms_per_day) -
                        datetime::floor_mod(earlier, ms_per_day)) *
                       1000) +
                      microseconds;
  if (rest < 0) {
    --months;
    rest += us_per_day * (datetime::days_from_civil({from.year, from.month + 1, 1}) -
                          datetime::days_from_civil({from.year, from.month, 1}));
  }
  const __int128_t sign = is_negative ? -1 : 1;
  return interval_result(call, Interval::of(sign * months, sign * (rest / us_per_day), sign * (rest % us_per_day)));
}

enum class Justified : std::uint8_t { hours, days, both };

// Carries 24 hours to a day, or 30 days to a month, and gives those parts one sign.
template <Justified parts>
Value justified_interval(const Call& call) {
  const std::optional<Interval> interval = interval_of(call[0]);
  if (!interval) return call.fail(interval_out_of_range);
  __int128_t months = interval->months, days = interval->days, time = interval->microseconds;
  if (parts != Justified::hours) days += std::exchange(months, 0) * days_per_month;
  if (parts != Justified::days) {
    time += days * us_per_day;
    days = time / us_per_day;
    time %= us_per_day;
  }
  if (parts != Justified::hours) {
    months = days / days_per_month;
    days %= days_per_month;
  }
  return interval_result(call, Interval::of(months, days, time));
}

Value truncated_interval(const Call& call) {
  // The step of each part. One that is 0 is cut off entirely.
  constexpr std::pair<std::string_view, Interval> units[] = {{"YEAR", {12}},
                                                             {"QUARTER", {3}},
                                                             {"MONTH", {1}},
                                                             {"DAY", {1, 1}},
                                                             {"HOUR", {1, 1, us_per_hour}},
                                                             {"MINUTE", {1, 1, 60 * us_per_second}},
                                                             {"SECOND", {1, 1, us_per_second}},
                                                             {"MILLISECONDS", {1, 1, 1000}}};
  const std::string name = upper_case(call.text(0));
  const std::optional<Interval> interval = interval_of(call[1]);
  if (!interval) return call.fail(interval_out_of_range);
  const auto cut = [](auto number, auto step) { return step == 0 ? step : number - (number % step); };
  for (const auto& [unit, step] : units)
    if (unit == name)
      return calendar_interval({cut(interval->months, step.months), cut(interval->days, step.days),
                                cut(interval->microseconds, step.microseconds)});
  return call.fail("The unit of an interval must be YEAR, QUARTER, MONTH, DAY, HOUR, MINUTE, SECOND or MILLISECONDS");
}

SqlResult<void> gives_calendar_interval(SignatureMatch& match, std::span<const Argument> arguments) {
  match.result = calendar_interval_type();
  return keep_argument_types(match, arguments);
}

constexpr ScalarFunction interval_function(std::string_view signature, Value (*body)(const Call&)) {
  return {signature, body, Evaluation::strict, gives_calendar_interval};
}

constexpr auto interval_override_table = std::to_array<ScalarFunction>({
    interval_function("AGE(TIMESTAMP, TIMESTAMP) INTERVAL", age_between),
    interval_function("DATE_TRUNC(STRING, INTERVAL) INTERVAL", truncated_interval),
    interval_function("JUSTIFY_DAYS(INTERVAL) INTERVAL", justified_interval<Justified::days>),
    interval_function("JUSTIFY_HOURS(INTERVAL) INTERVAL", justified_interval<Justified::hours>),
    interval_function("JUSTIFY_INTERVAL(INTERVAL) INTERVAL", justified_interval<Justified::both>),
    interval_function(
        "MAKE_INTERVAL([INTEGER], [INTEGER], [INTEGER], [INTEGER], [INTEGER], [INTEGER], [DOUBLE]) INTERVAL",
        interval_of_fields),
});

class IntervalTotal final : public CountedSum {
 public:
  explicit IntervalTotal(bool is_mean)
      : CountedSum(calendar_interval_type(), "SUM", calendar_interval_type().scale()), is_mean_(is_mean) {}

  // A sum that is out of range stays as it is, so that whatever reads it fails.
  Value result(const Value& state) const override {
    if (state[0].as_int() <= 0) return {};
    const std::optional<Interval> sum = is_mean_ ? interval_of(state[1]) : std::nullopt;
    const auto mean = sum ? scaled_interval(*sum, '/', state[0].as_double()) : std::nullopt;
    return mean ? calendar_interval(*mean) : state[1];
  }

 private:
  bool is_mean_;
};

}  // namespace

ScalarFunctions interval_overrides() { return interval_override_table; }

std::optional<serde::Decimal> interval_part(std::string_view part, const Interval& interval) {
  using serde::Decimal;
  const std::int64_t years = interval.months / 12, months = interval.months % 12, time = interval.microseconds;
  if (part == "SECOND") return Decimal(time % (60 * us_per_second), 6);
  if (part == "MINUTE") return Decimal(time / (60 * us_per_second) % 60);
  if (part == "HOUR") return Decimal(time / us_per_hour);
  if (part == "DAY") return Decimal(interval.days);
  if (part == "MONTH") return Decimal(months);
  if (part == "QUARTER") return Decimal((months / 3) + 1);
  if (part == "YEAR") return Decimal(years);
  if (part != "EPOCH") return std::nullopt;
  constexpr std::int64_t seconds_per_year = 31'557'600;  // 365.25 days
  return Decimal((years * seconds_per_year) + (((months * days_per_month) + interval.days) * 86'400)) +
         Decimal(time, 6);
}

AggregatePtr interval_aggregate(std::string_view name) {
  return name == "SUM" || name == "AVG" ? std::make_shared<IntervalTotal>(name == "AVG") : nullptr;
}

}  // namespace highwater::sql
