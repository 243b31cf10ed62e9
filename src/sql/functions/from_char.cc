// PostgreSQL's TO_DATE and TO_TIMESTAMP with a pattern, and MAKE_TIME. Where PostgreSQL guesses, as with a missing year
// or a letter that is no pattern, these fail.
#include <algorithm>
#include <array>
#include <cmath>
#include <optional>

#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"
#include "sql/functions/scalar.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

enum TimeField : std::uint8_t {
  year_field,
  month_field,
  day_field,
  hour_field,
  dial_field,  // from 1 to 12
  half_field,  // 1 after noon
  minute_field,
  second_field,
  fraction_field,  // in microseconds
  zone_hour_field,
  zone_minute_field,
  time_field_count
};

struct DigitPattern {
  std::string_view name;
  TimeField field;
  std::size_t digits;
  std::int64_t least, most;
};

constexpr DigitPattern digit_patterns[] = {{"YYYY", year_field, 4, 1, 9999},
                                           {"MM", month_field, 2, 1, 12},
                                           {"DD", day_field, 2, 1, 31},
                                           {"HH24", hour_field, 2, 0, 23},
                                           {"HH12", dial_field, 2, 1, 12},
                                           {"HH", dial_field, 2, 1, 12},
                                           {"MI", minute_field, 2, 0, 59},
                                           {"SS", second_field, 2, 0, 59},
                                           {"MS", fraction_field, 3, 0, 999'999},
                                           {"US", fraction_field, 6, 0, 999'999},
                                           {"FF3", fraction_field, 3, 0, 999'999},
                                           {"FF6", fraction_field, 6, 0, 999'999},
                                           {"TZH", zone_hour_field, 2, 0, 15},
                                           {"TZM", zone_minute_field, 2, 0, 59}};
constexpr std::string_view month_words[] = {"JANUARY", "FEBRUARY", "MARCH",     "APRIL",   "MAY",      "JUNE",
                                            "JULY",    "AUGUST",   "SEPTEMBER", "OCTOBER", "NOVEMBER", "DECEMBER"};

bool is_separator(char c) { return c >= ' ' && c < '\x7f' && (c < '0' || c > '9') && (c < 'A' || c > 'Z'); }

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

class TimeReader {
 public:
  // Both are in upper case.
  TimeReader(std::string_view text, std::string_view pattern) : text_(text), pattern_(pattern) {}

  // Whichever of the two ends first, the rest of the other is ignored.
  bool read() {
    while (!pattern_.empty() && !text_.empty())
      if (!read_item()) return false;
    return fields_[year_field] && (!fields_[hour_field] || (!fields_[dial_field] && !fields_[half_field]));
  }

  std::optional<std::int64_t> days() const {
    const std::int64_t day = fields_[day_field].value_or(1);
    const std::int64_t count = datetime::days_from_civil({at(year_field), fields_[month_field].value_or(1), day});
    return datetime::civil_from_days(count).day == day ? std::optional(count) : std::nullopt;
  }

  std::int64_t time_of_day() const {
    const std::int64_t hour = at(hour_field) + at(dial_field) % 12 + 12 * at(half_field);
    return ((hour * 60 + at(minute_field)) * 60 + at(second_field)) * 1000 + at(fraction_field) / 1000;
  }
  std::int64_t microseconds() const { return at(fraction_field) % 1000; }

  // In milliseconds.
  std::optional<std::int64_t> offset() const {
    if (!fields_[zone_hour_field]) return std::nullopt;
    return (is_west_ ? -60'000 : 60'000) * (at(zone_hour_field) * 60 + at(zone_minute_field));
  }

 private:
  std::int64_t at(TimeField field) const { return fields_[field].value_or(0); }
  bool store(TimeField field, std::int64_t value) { return !std::exchange(fields_[field], value).has_value(); }

  bool read_item() {
    if (take_prefix(pattern_, "\"")) {
      const std::string_view literal = pattern_.substr(0, pattern_.find('"'));
      return !literal.contains('\\') && take_prefix(pattern_, literal) && take_prefix(pattern_, "\"") &&
             take_prefix(text_, literal);
    }
    if (is_separator(pattern_[0])) {
      if (pattern_[0] == '\\' || !is_separator(text_[0])) return false;
      pattern_.remove_prefix(1);
      text_.remove_prefix(1);
      return true;
    }
    if (take_prefix(pattern_, "AM") || take_prefix(pattern_, "PM")) {
      const bool is_late = take_prefix(text_, "PM");
      return (is_late || take_prefix(text_, "AM")) && fields_[dial_field] && store(half_field, is_late ? 1 : 0);
    }
    if (take_prefix(pattern_, "MON")) return read_month(take_prefix(pattern_, "TH") ? std::string_view::npos : 3);
    if (pattern_.starts_with("SSS")) return false;
    for (const DigitPattern& digits : digit_patterns)
      if (take_prefix(pattern_, digits.name)) return read_digits(digits);
    return false;
  }

  bool read_month(std::size_t letters) {
    for (std::int64_t number = 1; const std::string_view name : month_words) {
      if (take_prefix(text_, name.substr(0, letters))) return store(month_field, number);
      ++number;
    }
    return false;
  }

  bool read_digits(const DigitPattern& digits) {
    if (digits.field == zone_hour_field) {
      is_west_ = take_prefix(text_, "-");
      if (!is_west_ && !take_prefix(text_, "+")) return false;
    }
    if (digits.field == zone_minute_field && !fields_[zone_hour_field]) return false;
    const std::size_t present = std::min(text_.find_first_not_of("0123456789"), text_.size());
    // Without a separator, only its width ends a number.
    const bool is_adjacent = !pattern_.empty() && !is_separator(pattern_[0]);
    const std::size_t count = is_adjacent ? digits.digits : present;
    if (count == 0 || count > std::min(present, digits.digits)) return false;
    std::string number(text_.substr(0, count));
    text_.remove_prefix(count);
    if (digits.field == fraction_field) number.resize(6, '0');
    const std::int64_t value = whole_number<std::int64_t>(number).value_or(0);
    return value >= digits.least && value <= digits.most && store(digits.field, value);
  }

  std::string_view text_;
  std::string_view pattern_;
  std::array<std::optional<std::int64_t>, time_field_count> fields_;
  bool is_west_ = false;
};

Value time_by_pattern(const Call& call) {
  const std::string text = upper_case(call.text(0));
  const std::string pattern = upper_case(call.text(1));
  TimeReader reader(text, pattern);
  const std::optional<std::int64_t> days = reader.read() ? reader.days() : std::nullopt;
  if (!days)
    return call.fail(
        "The text is not a valid time in this pattern. A pattern needs YYYY, and can have MM, Mon, Month, DD, HH24, "
        "HH12, AM, MI, SS, MS, US, TZH and TZM");
  if (call.match.result.is(TypeKind::date)) return Value::date(*days);
  const std::int64_t local = *days * datetime::ms_per_day + reader.time_of_day();
  const std::int64_t time = reader.offset() ? local - *reader.offset() : instant_of(local, call.match.zone);
  return time_value((Microseconds{time} * 1000) + reader.microseconds(), call.match.result).value_or(Value());
}

SqlResult<void> type_of_read_time(SignatureMatch& match, std::span<const Argument> arguments) {
  const Value* constant = arguments[1].constant;
  const std::string pattern = constant != nullptr ? upper_case(constant->as_string()) : "US";
  match.result = pattern.contains("US") || pattern.contains("FF6") ? with_microseconds(instant_type()) : instant_type();
  return {};
}

SqlResult<void> type_of_made_time(SignatureMatch& match, std::span<const Argument> arguments) {
  const Type& seconds = arguments[2].type;
  if (seconds.is(TypeKind::float64) || seconds.scale() > 3) match.result = with_microseconds(match.result);
  return {};
}

Value time_of_parts(const Call& call) {
  const double microseconds = std::nearbyint(call.number(2) * 1e6);
  if (call.integer(0) < 0 || call.integer(0) > 23 || call.integer(1) < 0 || call.integer(1) > 59 ||
      !(microseconds >= 0 && microseconds < 60e6))
    return call.fail("The time is not valid");
  const std::int64_t minutes = call.integer(0) * 60 + call.integer(1);
  return time_value(minutes * 60'000'000 + static_cast<std::int64_t>(microseconds), call.match.result)
      .value_or(Value());
}

constexpr auto from_char_table = std::to_array<ScalarFunction>({
    {"MAKE_TIME(INTEGER, INTEGER, DOUBLE) TIME", time_of_parts, Evaluation::strict, type_of_made_time},
    {"TO_DATE(STRING, STRING) DATE", time_by_pattern},
    {"TO_TIMESTAMP(STRING, STRING) TIMESTAMP", time_by_pattern, Evaluation::strict, type_of_read_time},
});

}  // namespace

ScalarFunctions from_char_overrides() { return from_char_table; }

}  // namespace highwater::sql
