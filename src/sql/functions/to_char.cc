// PostgreSQL's TO_CHAR, in English and UTC. A pattern that PostgreSQL has and this lacks is an error, never plain text.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

#include "serde/datetime/calendar.h"
#include "sql/functions/java_text.h"
#include "sql/functions/scalar.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_template_bytes = 1000;
constexpr std::array<std::string_view, 12> english_months{"January",   "February", "March",    "April",
                                                          "May",       "June",     "July",     "August",
                                                          "September", "October",  "November", "December"};
constexpr std::array<std::string_view, 7> english_days{"Monday", "Tuesday",  "Wednesday", "Thursday",
                                                       "Friday", "Saturday", "Sunday"};
constexpr std::string_view missing_patterns[] = {"A.D.", "A.M.", "AD", "B.C.", "BC", "CC", "FF", "FX",
                                                 "IDDD", "J",    "OF", "P.M.", "RM", "TM", "TZ", "Y,YYY"};

// Removes the upper-case pattern, or its lower-case form, from the start.
bool take_pattern(std::string_view& text, std::string_view pattern) {
  const std::string_view start = text.substr(0, pattern.size());
  const auto is_lower = [](char c, char upper) {
    return c == (upper >= 'A' && upper <= 'Z' ? upper - 'A' + 'a' : upper);
  };
  if (start != pattern && !std::ranges::equal(start, pattern, is_lower)) return false;
  text.remove_prefix(pattern.size());
  return true;
}

class TimeFormatter {
 public:
  explicit TimeFormatter(PreciseTime time)
      : days_(datetime::floor_div(time.milliseconds, datetime::ms_per_day)),
        ms_(datetime::floor_mod(time.milliseconds, datetime::ms_per_day)),
        microseconds_(time.microseconds),
        weekday_(datetime::floor_mod(days_ + 3, 7)),
        date_(datetime::civil_from_days(days_)) {}
  explicit TimeFormatter(const Interval& interval) : TimeFormatter(PreciseTime()) {
    interval_ = interval;
    ms_ = interval.microseconds / 1000 % datetime::ms_per_day;
  }

  Result<std::string> format(std::string_view rest) {
    while (!rest.empty()) {
      pads_ = !take_pattern(rest, "FM");
      for (const std::string_view pattern : missing_patterns)
        if (take_pattern(rest, pattern)) return failure(fmt::format("The pattern {} is not supported", pattern));
      if (!rest.empty() && !append_name(rest) && !append_number(rest)) append_literal(rest);
      if (!needs_date_.empty())
        return failure(fmt::format("The pattern {} does not apply to an interval", needs_date_));
    }
    return std::move(out_);
  }

 private:
  bool append_name(std::string_view& rest) {
    const std::string_view month = english_months[static_cast<std::size_t>(date_.month - 1)];
    const std::string_view day = english_days[static_cast<std::size_t>(weekday_)];
    const std::string_view half = ms_ < datetime::ms_per_day / 2 ? "AM" : "PM";
    const std::pair<std::string_view, std::string_view> names[] = {{"Month", month}, {"Mon", month.substr(0, 3)},
                                                                   {"Day", day},     {"Dy", day.substr(0, 3)},
                                                                   {"AM", half},     {"PM", half}};
    for (const auto& [pattern, name] : names) {
      const bool is_lower = rest[0] >= 'a';
      std::string text(name);
      if (rest.starts_with(pattern)) {
        rest.remove_prefix(pattern.size());
      } else if (take_pattern(rest, upper_case(pattern))) {
        text = is_lower ? unicode_lower(name) : upper_case(name);
      } else {
        continue;
      }
      if (interval_ && pattern != "AM" && pattern != "PM") needs_date_ = pattern;
      if (pads_ && (pattern == "Month" || pattern == "Day")) text.resize(9, ' ');
      out_ += text;
      return true;
    }
    return false;
  }

  struct Field {
    std::string_view pattern;
    int digits;
    std::int64_t value;
  };

  // Hours are not limited to a day. As in PostgreSQL, a minus sign takes the place of a digit only in some fields.
  Field of_interval(std::string_view pattern, int digits, const Interval& interval) {
    const std::int64_t years = interval.months / 12, months = interval.months % 12, time = interval.microseconds;
    const std::int64_t hours = time / us_per_hour, seconds = time / us_per_second;
    const std::int64_t on_dial = hours % 12 == 0 ? 12 : hours % 12;
    const auto room = [&](std::int64_t number) { return digits + (number < 0 ? 1 : 0); };
    const Field fields[] = {{"YYYY", room(years), years},
                            {"YYY", room(years), years % 1000},
                            {"YY", room(years), years % 100},
                            {"Y", digits, years % 10},
                            {"MM", room(months), months},
                            {"DDD", digits, (interval.months * days_per_month) + interval.days},
                            {"DD", digits, interval.days},
                            {"HH24", room(hours), hours},
                            {"HH12", room(hours), on_dial},
                            {"HH", room(hours), on_dial},
                            {"MI", room(seconds / 60 % 60), seconds / 60 % 60},
                            {"SSSSS", digits, seconds},
                            {"SSSS", digits, seconds},
                            {"SS", room(seconds % 60), seconds % 60},
                            {"MS", digits, time % us_per_second / 1000},
                            {"US", digits, time % us_per_second}};
    const Field* found = std::ranges::find(fields, pattern, &Field::pattern);
    if (found != std::end(fields)) return *found;
    needs_date_ = pattern;
    return {pattern, digits, 0};
  }

  bool append_number(std::string_view& rest) {
    const std::int64_t year = date_.year > 0 ? date_.year : 1 - date_.year;
    const std::int64_t of_year = days_ - datetime::days_from_civil({date_.year, 1, 1});
    const std::int64_t thursday = days_ - weekday_ + 3;
    const std::int64_t iso_year = datetime::civil_from_days(thursday).year;
    const std::int64_t iso_week = ((thursday - datetime::days_from_civil({iso_year, 1, 1})) / 7) + 1;
    const std::int64_t hour = ms_ / 3'600'000;
    const std::int64_t on_dial = ((hour + 11) % 12) + 1;
    const Field fields[] = {{"YYYY", 4, year},
                            {"YYY", 3, year % 1000},
                            {"YY", 2, year % 100},
                            {"Y", 1, year % 10},
                            {"IYYY", 4, iso_year},
                            {"IYY", 3, iso_year % 1000},
                            {"IY", 2, iso_year % 100},
                            {"IW", 2, iso_week},
                            {"ID", 1, weekday_ + 1},
                            {"I", 1, iso_year % 10},
                            {"Q", 1, (date_.month + 2) / 3},
                            {"MM", 2, date_.month},
                            {"WW", 2, (of_year / 7) + 1},
                            {"W", 1, (date_.day + 6) / 7},
                            {"DDD", 3, of_year + 1},
                            {"DD", 2, date_.day},
                            {"D", 1, ((weekday_ + 1) % 7) + 1},
                            {"HH24", 2, hour},
                            {"HH12", 2, on_dial},
                            {"HH", 2, on_dial},
                            {"MI", 2, ms_ / 60'000 % 60},
                            {"SSSSS", 1, ms_ / 1000},
                            {"SSSS", 1, ms_ / 1000},
                            {"SS", 2, ms_ / 1000 % 60},
                            {"MS", 3, ms_ % 1000},
                            {"US", 6, (ms_ % 1000 * 1000) + microseconds_}};
    for (const Field& field : fields) {
      if (!take_pattern(rest, field.pattern)) continue;
      const auto [pattern, digits, value] = interval_ ? of_interval(field.pattern, field.digits, *interval_) : field;
      out_ += fmt::format("{:0{}}", value, pads_ || pattern == "MS" || pattern == "US" ? digits : 1);
      constexpr std::string_view ordinals[] = {"th", "st", "nd", "rd"};
      const std::string_view ordinal = ordinals[value < 0 || value % 10 > 3 || value % 100 / 10 == 1 ? 0 : value % 10];
      const bool is_upper = rest.starts_with('T');
      if (take_pattern(rest, "TH")) out_ += is_upper ? upper_case(ordinal) : std::string(ordinal);
      return true;
    }
    return false;
  }

  void append_literal(std::string_view& rest) {
    bool is_quoted = false;
    do {
      const bool is_escaped = rest.size() > 1 && rest[0] == '\\' && (is_quoted || rest[1] == '"');
      if (rest[0] == '"') {
        is_quoted = !is_quoted;
      } else {
        out_ += rest[is_escaped ? 1 : 0];
      }
      rest.remove_prefix(is_escaped ? 2 : 1);
    } while (is_quoted && !rest.empty());
  }

  std::int64_t days_;
  std::int64_t ms_;
  int microseconds_;
  std::int64_t weekday_;  // Monday is 0
  datetime::CivilDate date_;
  std::optional<Interval> interval_;  // if there is one, the date does not count
  std::string_view needs_date_;       // a pattern that it has no value for
  bool pads_ = true;
  std::string out_;
};

// The pattern has 9, 0 and commas, and room for the digits. The result has no padding.
std::string grouped_digits(std::string_view digits, std::string_view pattern) {
  std::string out;
  const std::size_t first_zero = pattern.find('0');
  for (std::size_t i = pattern.size(); i-- > 0 && (!digits.empty() || i >= first_zero);) {
    out += pattern[i] == ',' ? ',' : digits.empty() ? '0' : digits.back();
    if (pattern[i] != ',' && !digits.empty()) digits.remove_suffix(1);
  }
  return {out.rbegin(), out.rend()};
}

Result<std::string> format_by_digits(const serde::Decimal& number, std::string_view written) {
  const bool pads = !take_pattern(written, "FM");
  std::string pattern = upper_case(written);
  std::ranges::replace(pattern, 'G', ',');
  std::ranges::replace(pattern, 'D', '.');
  const std::string whole = pattern.substr(0, pattern.find('.'));
  const std::string fraction = pattern.substr(std::min(pattern.size(), whole.size() + 1));
  if (pattern.empty() || pattern.ends_with('.') || whole.find_first_not_of("90,") != std::string::npos ||
      fraction.find_first_not_of("90") != std::string::npos)
    return failure("A number pattern may contain only a leading FM, 9, 0, commas and a decimal point");
  const auto rounded = number.with_scale(static_cast<int>(fraction.size()), serde::Rounding::half_up);
  if (!rounded) return failure("The number has too many digits");
  const std::string text = rounded->abs().to_string();
  std::string digits = text.substr(0, text.find('.'));
  std::string decimals = text.substr(digits.size());  // with the point
  while (!pads && decimals.ends_with('0') && fraction[decimals.size() - 2] == '9') decimals.pop_back();
  if (digits == "0" && (decimals.size() > 1 || whole.empty())) digits.clear();
  std::string out = rounded->to_string().starts_with('-') ? "-" : "";
  if (std::ssize(digits) > std::ssize(whole) - std::ranges::count(whole, ',')) {
    for (const char c : pattern) out += c == '9' || c == '0' ? '#' : c;
  } else {
    out += grouped_digits(digits, whole) + decimals;
  }
  return fmt::format("{:>{}}", out, pads ? pattern.size() + 1 : 1);
}

Result<std::string> format_by_template(const Value& value, const Type& type, std::string_view pattern) {
  if (pattern.size() > max_template_bytes)
    return failure(fmt::format("A pattern may have at most {} bytes", max_template_bytes));
  if (is_calendar_interval(type)) {
    const std::optional<Interval> interval = interval_of(value);
    if (!interval) return failure(std::string(interval_out_of_range));
    return TimeFormatter(*interval).format(pattern);
  }
  if (type.is_temporal()) return TimeFormatter(time_of(value)).format(pattern);
  const auto number = type.is(TypeKind::float64) ? serde::Decimal::from_double(value.as_double()) : value.as_decimal();
  if (!number) return failure("The number is not finite");
  return format_by_digits(*number, pattern);
}

Value to_char(const Call& call) {
  const Result<std::string> text = format_by_template(call[0], call.match.types[0], call.text(1));
  return text ? Value::string(*text) : call.fail(text.error().text);
}

// PostgreSQL rounds a float by its binary value, and omits the digits that it is not sure to have.
Value postgres_to_char(const Call& call) {
  const Type& type = call.match.types[0];
  const std::string_view pattern = call.text(1);
  if ((type.is_temporal() || is_calendar_interval(type)) && pattern.empty()) return {};
  if (!type.is(TypeKind::float64) || !std::isfinite(call.number(0)) || pattern.size() > max_template_bytes)
    return to_char(call);
  const std::size_t point = pattern.find_first_of(".Dd");
  const std::size_t places = point == std::string_view::npos ? 0 : pattern.size() - point - 1;
  const std::size_t digits = fmt::format("{:.0f}", std::abs(call.number(0))).size() + places;
  if (places > 0 && digits > (is_real(type) ? 6U : 15U))
    return call.fail("The pattern asks for more digits than the number has. Cast it to numeric");
  const auto number = serde::Decimal::parse(fmt::format("{:.{}f}", call.number(0), places));
  const Result<std::string> text =
      number ? format_by_digits(*number, pattern) : failure("The number has too many digits");
  return text ? Value::string(*text) : call.fail(text.error().text);
}

SqlResult<void> check_template(SignatureMatch& match, std::span<const Argument> arguments) {
  const Value* pattern = arguments[1].constant;
  if (pattern == nullptr || pattern->is_null()) return {};
  const Result<std::string> text = format_by_template(Value::int64(0), match.types[0], pattern->as_string());
  if (!text) return invalid(text.error().text + ".");
  return {};
}

constexpr auto to_char_table = std::to_array<ScalarFunction>({
    {"TO_CHAR(TIMESTAMP, STRING) STRING", to_char, Evaluation::strict, check_template},
    {"TO_CHAR(DATE, STRING) STRING", to_char, Evaluation::strict, check_template},
    {"TO_CHAR(NUMBER, STRING) STRING", to_char, Evaluation::strict, check_template},
});

SqlResult<void> check_typed_template(SignatureMatch& match, std::span<const Argument> arguments) {
  HW_TRY(keep_argument_types(match, arguments));
  return check_template(match, arguments);
}

constexpr auto to_char_override_table = std::to_array<ScalarFunction>({
    {"TO_CHAR(TIMESTAMP, STRING) STRING", postgres_to_char, Evaluation::strict, check_typed_template},
    {"TO_CHAR(DATE, STRING) STRING", postgres_to_char, Evaluation::strict, check_typed_template},
    {"TO_CHAR(INTERVAL, STRING) STRING", postgres_to_char, Evaluation::strict, check_typed_template},
    {"TO_CHAR(NUMBER, STRING) STRING", postgres_to_char, Evaluation::strict, check_typed_template},
});

}  // namespace

ScalarFunctions to_char_functions() { return to_char_table; }
ScalarFunctions to_char_overrides() { return to_char_override_table; }

}  // namespace highwater::sql
