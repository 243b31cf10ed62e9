// Functions that queries from PostgreSQL, Flink and their relatives use, and ksqlDB lacks.
#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <optional>
#include <utility>

#include "serde/datetime/calendar.h"
#include "serde/plain/conversion.h"
#include "sql/functions/interval_functions.h"
#include "sql/functions/java_text.h"
#include "sql/functions/postgres_text.h"
#include "sql/functions/scalar.h"
#include "sql/types/database_type.h"
#include "sql/types/json_value.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

using datetime::floor_div;
using datetime::floor_mod;
using datetime::ms_per_day;

// The parts up to `year` are also units that a time can be truncated to.
enum class TimePart : std::uint8_t { second, minute, hour, day, week, month, quarter, year, dow, isodow, doy, epoch };
constexpr std::array<std::string_view, 12> time_part_names = {"SECOND",  "MINUTE", "HOUR", "DAY",    "WEEK", "MONTH",
                                                              "QUARTER", "YEAR",   "DOW",  "ISODOW", "DOY",  "EPOCH"};
constexpr std::array<std::int64_t, 4> time_part_lengths = {1000, 60'000, 3'600'000, ms_per_day};
// Leaves room to go back to the start of a year.
constexpr std::int64_t max_calendar_time = std::int64_t{1} << 62;

std::optional<TimePart> find_time_part(std::string_view text, TimePart last) {
  const std::string name = upper_case(text);
  const auto index = std::ranges::find(time_part_names, name) - time_part_names.begin();
  return index <= std::to_underlying(last) ? std::optional(static_cast<TimePart>(index)) : std::nullopt;
}

std::string time_part_choices(TimePart last) {
  std::string text = "The part must be one of";
  for (std::size_t i = 0; i <= std::to_underlying(last); ++i) text.append(i > 0 ? ", " : " ") += time_part_names[i];
  return text;
}

template <TimePart last>
SqlResult<void> check_time_part(SignatureMatch& /*match*/, std::span<const Argument> arguments) {
  const Value* name = arguments[0].constant;
  if (name == nullptr || name->is_null() || find_time_part(name->as_string(), last)) return {};
  return invalid(time_part_choices(last) + ".");
}

// Monday is 0.
std::int64_t weekday_of(std::int64_t days) { return floor_mod(days + 3, 7); }

std::int64_t day_of_year(std::int64_t days) {
  return days - datetime::days_from_civil({datetime::civil_from_days(days).year, 1, 1}) + 1;
}

std::int64_t part_of_time(TimePart part, std::int64_t time) {
  const std::int64_t days = floor_div(time, ms_per_day);
  const datetime::CivilDate date = datetime::civil_from_days(days);
  switch (part) {
    case TimePart::second:
    case TimePart::minute:
    case TimePart::hour:
      return floor_mod(time, time_part_lengths[std::to_underlying(part) + 1U]) /
             time_part_lengths[std::to_underlying(part)];
    case TimePart::day:
      return date.day;
    case TimePart::week:  // in ISO 8601, a week belongs to the year of its Thursday
      return (day_of_year(days - weekday_of(days) + 3) + 6) / 7;
    case TimePart::month:
      return date.month;
    case TimePart::quarter:
      return (date.month + 2) / 3;
    case TimePart::year:
      return date.year;
    case TimePart::dow:
      return (weekday_of(days) + 1) % 7;
    case TimePart::isodow:
      return weekday_of(days) + 1;
    case TimePart::doy:
      return day_of_year(days);
    case TimePart::epoch:
      break;
  }
  return floor_div(time, 1000);
}

std::int64_t start_of_unit(TimePart unit, std::int64_t time) {
  if (unit <= TimePart::day) return time - floor_mod(time, time_part_lengths[std::to_underlying(unit)]);
  const std::int64_t days = floor_div(time, ms_per_day);
  if (unit == TimePart::week) return (days - weekday_of(days)) * ms_per_day;
  datetime::CivilDate date = datetime::civil_from_days(days);
  if (unit != TimePart::month) date.month -= (date.month - 1) % (unit == TimePart::quarter ? 3 : 12);
  return datetime::days_from_civil({date.year, date.month, 1}) * ms_per_day;
}

template <TimePart last>
Value by_time_part(const Call& call) {
  const std::optional<TimePart> part = find_time_part(call.text(0), last);
  if (!part) return call.fail(time_part_choices(last));
  const std::int64_t time = call.integer(1) * (call.match.types[1].is(TypeKind::date) ? ms_per_day : 1);
  if (time < -max_calendar_time) return call.fail("The time is out of range");
  return last == TimePart::year ? Value::timestamp(start_of_unit(*part, time))
                                : Value::int64(part_of_time(*part, time));
}

Value part_of_interval(const Call& call) {
  const std::optional<TimePart> part = find_time_part(call.text(0), TimePart::epoch);
  const double length = call.number(1);
  if (part == TimePart::epoch) return Value::float64(length / 1000);
  if (!part || *part > TimePart::day)
    return call.fail("The part of an interval must be SECOND, MINUTE, HOUR, DAY or EPOCH");
  const std::size_t index = std::to_underlying(*part);
  const double rest =
      part == TimePart::day ? length : std::fmod(length, static_cast<double>(time_part_lengths[index + 1]));
  const double units = rest / static_cast<double>(time_part_lengths[index]);
  return Value::float64((part == TimePart::second ? units : std::trunc(units)) + 0.0);  // without -0
}

Value date_of_parts(const Call& call) {
  constexpr std::int64_t max_year = 5'000'000;
  const std::int64_t days = datetime::days_from_civil({call.integer(0), call.integer(1), call.integer(2)});
  const datetime::CivilDate date = datetime::civil_from_days(days);
  if (date.year != call.integer(0) || date.month != call.integer(1) || date.day != call.integer(2) || date.year < 1 ||
      date.year > max_year)
    return call.fail("The date is not valid");
  return Value::date(days);
}

Value date_of_time(const Call& call) {
  const Result<Value> date = convert(call[0], call.match.types[0], TypeKind::date, Conversion::cast);
  return date ? *date : call.fail(date.error().text);
}

Value start_of_bin(const Call& call) {
  const std::int64_t size = call.integer(0);
  if (size <= 0 || size >= max_calendar_time) return call.fail("The interval is out of range");
  if (call.integer(1) < -max_calendar_time) return call.fail("The time is out of range");
  const Microseconds time = time_of(call[1]).total(), step = Microseconds{size} * 1000;
  const Microseconds start = time - ((((time - time_of(call[2]).total()) % step) + step) % step);
  const std::optional<Value> value = time_value(start, call.match.result);
  return value ? *value : call.fail("The time is out of range");
}

// A bin begins at the fraction of its origin.
SqlResult<void> type_of_bin(SignatureMatch& match, std::span<const Argument> arguments) {
  const auto& [origin, constant, is_unit] = arguments[2];
  if (!origin.has_microseconds() || (constant != nullptr && time_of(*constant).microseconds == 0)) return {};
  match.result = match.types[1] = match.types[2] = with_microseconds(match.result);
  return {};
}

Value whole_units_between(const Call& call) {
  std::int64_t difference = 0;
  if (__builtin_sub_overflow(call.integer(2), call.integer(1), &difference))
    return call.fail("The difference is out of range");
  return Value::int64(difference / call.integer(0));
}

Value timestamp_of_seconds(const Call& call) {
  const bool is_fine = call.match.result.has_microseconds();
  constexpr std::int64_t year_2000 = 946'684'800;  // PostgreSQL rounds the distance from there
  const double time = is_fine ? std::nearbyint((call.number(0) - year_2000) * 1e6) : std::round(call.number(0) * 1e3);
  if (!(std::abs(time) < (is_fine ? 9.22e18 : 0x1p63))) return call.fail("The time is out of range");
  const auto whole = static_cast<std::int64_t>(time);
  return is_fine ? Value::int64(whole + (year_2000 * 1'000'000)) : Value::timestamp(whole);
}

Value timestamp_of_text(const Call& call) {
  const Result<Value> time = convert(call[0], TypeKind::string, TypeKind::timestamp, Conversion::cast);
  return time ? *time : call.fail(time.error().text);
}

Value wall_clock(const Call& call) {
  const std::int64_t now = std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  return call.match.result.is(TypeKind::bigint) ? Value::int64(now) : Value::timestamp(now);
}

Value format_in_utc(const Call& call) {
  return Value::string(std::get<datetime::DatePattern>(call.compiled[1]).format(call.integer(0)));
}

template <bool as_text>
Value json_member(const Call& call) {
  Result<Json> document = Json::parse(call.text(0));
  if (!document) return call.fail(document.error().text);
  const Json* member = nullptr;
  if (call.match.types[1].is(TypeKind::string)) {
    member = document->find(call.text(1));
  } else {
    const std::span<const Json> items = document->items();
    const auto index = static_cast<std::size_t>(call.integer(1) + (call.integer(1) < 0 ? std::ssize(items) : 0));
    if (index < items.size()) member = &items[index];
  }
  if (member == nullptr || (as_text && member->is_null())) return {};
  return serde::text_value(as_text && member->is_string() ? member->text() : member->dump());
}

// Each match gives its groups, or itself if the pattern has none.
Value groups_of_matches(const Call& call, bool finds_all, bool is_nested = false) {
  std::vector<Value> matches, items;
  std::size_t bytes = 0;
  for (Regex::Scanner scanner(std::get<Regex>(call.compiled[1]), call.text(0));
       finds_all || (items.empty() && matches.empty());) {
    const auto found = scanner.next();
    if (!found) return call.fail(found.error().text);
    if (!*found) break;
    const auto& groups = (*found)->groups;
    for (const auto& group : std::span(groups).subspan(groups.size() > 1 ? 1 : 0)) {
      bytes += items.emplace_back(group ? Value::string(*group) : Value()).memory_bytes();
      if (bytes > max_result_bytes) return call.too_large();
    }
    if (is_nested) matches.push_back(Value::array(std::exchange(items, {})));
  }
  return Value::array(std::move(is_nested ? matches : items));
}

Value groups_of_first_match(const Call& call) {
  Value groups = groups_of_matches(call, false);
  return groups.size() > 0 ? std::move(groups) : Value();
}

template <bool is_nested>
Value groups_by_flags(const Call& call) {
  const std::string_view flags = call.has(2) ? call.text(2) : "";
  if (flags.empty() || flags == "g") return groups_of_matches(call, flags == "g", is_nested);
  return call.fail("Only the flag g is supported. Put other flags into the pattern, as in (?i)");
}

Value decode_utf8(const Call& call) {
  const std::string encoding = upper_case(call.text(1));
  if (encoding != "UTF8" && encoding != "UTF-8") return call.fail("The encoding must be UTF8. See FROM_BYTES");
  return Value::string(repair_utf8(call.text(0)));
}

Value count_characters(const Call& call) { return Value::int32(character_count(call.text(0))); }

// Unlike SPLIT_TO_MAP, it keeps an entry without a value, and delimiters within a value.
Value text_to_map(const Call& call) {
  const std::string_view between = call.has(1) ? call.text(1) : ",";
  const std::string_view within = call.has(2) ? call.text(2) : "=";
  if (between.empty() || within.empty()) return call.fail("A delimiter cannot be empty");
  std::vector<Value> items;
  for (std::string_view rest = call.text(0); !rest.empty();) {
    if (items.size() > max_result_elements) return call.too_large();
    const std::string_view entry = rest.substr(0, find_bytes(rest, between));
    rest.remove_prefix(std::min(rest.size(), entry.size() + between.size()));
    const std::size_t end = find_bytes(entry, within);
    items.push_back(Value::string(entry.substr(0, end)));
    items.push_back(end == std::string_view::npos ? Value() : Value::string(entry.substr(end + within.size())));
  }
  return Value::map(std::move(items));
}

// -- With PostgreSQL's types, and in the session's zone --

// In milliseconds.
std::int64_t local_time_of(const Call& call, std::size_t index) {
  const std::int64_t time = time_of(call[index]).milliseconds;
  return is_instant(call.match.types[index]) ? call.match.zone.to_local(time) : time;
}

Value time_result_at(const Call& call, PreciseTime time) {
  const std::optional<Value> value = time_value(time.total(), call.match.result);
  return value ? *value : call.fail("The time is out of range");
}

// Nothing if the value lacks the part.
std::optional<serde::Decimal> exact_part(const Call& call, TimePart part) {
  using serde::Decimal;
  const Type& type = call.match.types[1];
  if (is_calendar_interval(type))
    return interval_part(time_part_names[std::to_underlying(part)], interval_of(call[1]).value_or(Interval()));
  const std::int64_t time = is_duration(type) ? call.integer(1) : local_time_of(call, 1);
  if (part == TimePart::epoch)
    return type.has_microseconds() ? Decimal(call.integer(1), 6)
                                   : Decimal(is_instant(type) ? call.integer(1) : time, 3);
  if (type.is(TypeKind::time) && part >= TimePart::day) return std::nullopt;
  if (!is_duration(type)) {
    if (part == TimePart::second) return Decimal((floor_mod(time, 60'000) * 1000) + time_of(call[1]).microseconds, 6);
    const std::int64_t number = part_of_time(part, time);
    return Decimal(part == TimePart::year && number <= 0 ? number - 1 : number);  // there is no year 0
  }
  if (part > TimePart::day) return std::nullopt;
  const std::size_t index = std::to_underlying(part);
  const std::int64_t rest = part == TimePart::day ? time : time % time_part_lengths[index + 1];
  return part == TimePart::second ? Decimal(rest, 3) : Decimal(rest / time_part_lengths[index]);
}

// The digits of a second that MILLISECONDS and MICROSECONDS stand for, or 0.
int subsecond_digits(const Value* part) {
  const std::string name = part != nullptr && !part->is_null() ? upper_case(part->as_string()) : "";
  if (name == "MILLISECONDS" || name == "MILLISECOND") return 3;
  return name == "MICROSECONDS" || name == "MICROSECOND" ? 6 : 0;
}

Value postgres_part(const Call& call) {
  const int digits = subsecond_digits(&call[0]);
  const std::optional<TimePart> part = digits > 0 ? TimePart::second : find_time_part(call.text(0), TimePart::epoch);
  if (!part) return call.fail(time_part_choices(TimePart::epoch));
  const bool is_exact = call.match.result.is(TypeKind::decimal);
  if (is_exact && call.match.types[1].is(TypeKind::date) && *part < TimePart::day)
    return call.fail("Cannot extract a part of the time of day from a DATE value");
  const bool has_calendar = is_calendar_interval(call.match.types[1]);
  if (has_calendar && !interval_of(call[1])) return call.fail(interval_out_of_range);
  std::optional<serde::Decimal> number = exact_part(call, *part);
  if (!number && has_calendar) return call.fail("An interval has no part " + upper_case(call.text(0)));
  if (!number && call.match.types[1].is(TypeKind::time))
    return call.fail("Cannot extract a part of the date from a TIME value");
  if (!number) return call.fail("The part of an interval must be SECOND, MINUTE, HOUR, DAY or EPOCH");
  if (digits > 0) number = serde::Decimal(std::int64_t{std::llround(number->to_double() * 1e6)}, 6 - digits);
  return is_exact ? Value::decimal(*number) : Value::float64(number->to_double());
}

// Of AGE(end, start): whole months, and the rest. As in PostgreSQL, a borrowed month is that of the earlier time.
Value part_of_age(const Call& call) {
  const bool is_negative = call.integer(1) < call.integer(2);
  const std::int64_t later = local_time_of(call, is_negative ? 2 : 1),
                     earlier = local_time_of(call, is_negative ? 1 : 2);
  if (earlier < -max_calendar_time || later > max_calendar_time) return call.fail("The time is out of range");
  const datetime::CivilDate from = datetime::civil_from_days(floor_div(earlier, ms_per_day));
  const datetime::CivilDate to = datetime::civil_from_days(floor_div(later, ms_per_day));
  std::int64_t months = ((to.year - from.year) * 12) + to.month - from.month;
  std::int64_t rest =
      ((to.day - from.day) * ms_per_day) + floor_mod(later, ms_per_day) - floor_mod(earlier, ms_per_day);
  if (rest < 0) {
    --months;
    rest += (datetime::days_from_civil({from.year, from.month + 1, 1}) -
             datetime::days_from_civil({from.year, from.month, 1})) *
            ms_per_day;
  }
  const std::optional<TimePart> part = find_time_part(call.text(0), TimePart::year);
  if (part != TimePart::year && part != TimePart::month && part != TimePart::day)
    return call.fail("The part of an AGE must be YEAR, MONTH or DAY. For others, subtract the times");
  const std::int64_t size = part == TimePart::year    ? months / 12
                            : part == TimePart::month ? months % 12
                                                      : rest / ms_per_day;
  const serde::Decimal number(is_negative ? -size : size);
  return call.match.result.is(TypeKind::decimal) ? Value::decimal(number) : Value::float64(number.to_double());
}

SqlResult<void> type_of_part(SignatureMatch& match, std::span<const Argument> arguments) {
  const int digits = subsecond_digits(arguments[0].constant);
  if (digits == 0) HW_TRY(check_time_part<TimePart::epoch>(match, arguments));
  if (!match.result.is(TypeKind::float64)) {
    const Value* name = arguments[0].constant;
    const auto part =
        name != nullptr && !name->is_null() ? find_time_part(name->as_string(), TimePart::epoch) : std::nullopt;
    const bool has_fraction =
        !part || ((part == TimePart::second || part == TimePart::epoch) && !match.types[1].is(TypeKind::date));
    match.result = has_fraction ? Type::decimal(22, 6 - digits) : Type::decimal(16, 0);
  }
  return keep_argument_types(match, arguments);
}

// Below a day, an instant keeps its offset.
Value truncated_time(const Call& call) {
  if (subsecond_digits(&call[0]) == 3 && call.match.types[1].is(TypeKind::timestamp))
    return Value::timestamp(time_of(call[1]).milliseconds);
  const std::optional<TimePart> unit = find_time_part(call.text(0), TimePart::year);
  if (!unit) return call.fail(time_part_choices(TimePart::year));
  const std::int64_t local = local_time_of(call, 1);
  if (local < -max_calendar_time) return call.fail("The time is out of range");
  const std::int64_t start = start_of_unit(*unit, local);
  if (!is_instant(call.match.result)) return Value::timestamp(start);
  const bool keeps_offset = *unit < TimePart::day && is_instant(call.match.types[1]);
  return Value::timestamp(keeps_offset ? time_of(call[1]).milliseconds - (local - start)
                                       : instant_of(start, call.match.zone));
}

// PostgreSQL takes a date for an instant.
SqlResult<void> type_of_truncated(SignatureMatch& match, std::span<const Argument> arguments) {
  HW_TRY(keep_argument_types(match, arguments));
  match.result = match.types[1].is(TypeKind::date) ? instant_type() : with_milliseconds(match.types[1]);
  if (subsecond_digits(arguments[0].constant) == 3) return {};
  return check_time_part<TimePart::year>(match, arguments);
}

SqlResult<void> gives_instant(SignatureMatch& match, std::span<const Argument> /*arguments*/) {
  match.result = instant_type();
  return {};
}

constexpr std::string_view unknown_zone = "The zone must be UTC, an offset, or a region such as Europe/Berlin";

// An instant becomes the time on the zone's clocks, and such a time an instant.
Value time_at_zone(const Call& call) {
  const std::optional<TimeZone> zone = find_named_zone(call.text(0));
  if (!zone) return call.fail(unknown_zone);
  auto [time, microseconds] = time_of(call[1]);
  if (is_instant(call.match.result)) return time_result_at(call, {instant_of(time, *zone), microseconds});
  if (call.match.types[1].is(TypeKind::date)) time = instant_of(time, call.match.zone);
  return time_result_at(call, {zone->to_local(time), microseconds});
}

// Whole seconds, and a number with three places, fit milliseconds.
SqlResult<void> type_of_seconds(SignatureMatch& match, std::span<const Argument> arguments) {
  const Type& seconds = arguments[0].type;
  match.result =
      seconds.is(TypeKind::float64) || seconds.scale() > 3 ? with_microseconds(instant_type()) : instant_type();
  return {};
}

SqlResult<void> type_at_zone(SignatureMatch& match, std::span<const Argument> arguments) {
  const Value* name = arguments[0].constant;
  if (name != nullptr && !name->is_null() && !find_named_zone(name->as_string()))
    return invalid(std::string(unknown_zone) + ".");
  const Type& time = arguments[1].type;
  if (time.is(TypeKind::string)) return invalid("CAST the time to TIMESTAMP or TIMESTAMPTZ.");
  match.result = time.is(TypeKind::timestamp) && !is_instant(time) ? instant_type() : local_time_type();
  match.result = with_precision_of(match.result, time);
  return keep_argument_types(match, arguments);
}

Value truncated_in_zone(const Call& call) {
  const std::optional<TimeZone> zone = find_named_zone(call.text(2));
  if (!zone) return call.fail(unknown_zone);
  SignatureMatch match = call.match;
  match.zone = *zone;
  return truncated_time({call.args, match, call.compiled, call.error});
}

SqlResult<void> type_truncated_in_zone(SignatureMatch& match, std::span<const Argument> arguments) {
  if (!is_instant(arguments[1].type)) return invalid("With a zone, DATE_TRUNC needs a TIMESTAMPTZ.");
  return type_of_truncated(match, arguments);
}

Value instant_of_text(const Call& call) {
  const std::optional<Value> time = parse_postgres_time(call.text(0), call.match.result, call.match.zone);
  return time ? *time : call.fail("Write a time such as '2024-02-29 13:25:00+01'");
}

constexpr auto time_override_table = std::to_array<ScalarFunction>({
    {"DATE_PART(STRING, TIMESTAMP) DOUBLE", postgres_part, Evaluation::strict, type_of_part},
    {"DATE_PART(STRING, DATE) DOUBLE", postgres_part, Evaluation::strict, type_of_part},
    {"DATE_PART(STRING, INTERVAL) DOUBLE", postgres_part, Evaluation::strict, type_of_part},
    {"DATE_PART(STRING, TIME) DOUBLE", postgres_part, Evaluation::strict, type_of_part},
    {"DATE_PART(STRING, TIMESTAMP, TIMESTAMP) DOUBLE", part_of_age, Evaluation::strict, type_of_part},
    {"DATE_TRUNC(STRING, TIMESTAMP, STRING) TIMESTAMP", truncated_in_zone, Evaluation::strict, type_truncated_in_zone},
    {"DATE_TRUNC(STRING, TIMESTAMP) TIMESTAMP", truncated_time, Evaluation::strict, type_of_truncated},
    {"DATE_TRUNC(STRING, DATE) TIMESTAMP", truncated_time, Evaluation::strict, type_of_truncated},
    {"EXTRACT(STRING, TIMESTAMP) NUMBER", postgres_part, Evaluation::strict, type_of_part},
    {"EXTRACT(STRING, DATE) NUMBER", postgres_part, Evaluation::strict, type_of_part},
    {"EXTRACT(STRING, INTERVAL) NUMBER", postgres_part, Evaluation::strict, type_of_part},
    {"EXTRACT(STRING, TIME) NUMBER", postgres_part, Evaluation::strict, type_of_part},
    {"EXTRACT(STRING, TIMESTAMP, TIMESTAMP) NUMBER", part_of_age, Evaluation::strict, type_of_part},
    {"NOW() TIMESTAMP", wall_clock, Evaluation::varying, gives_instant},
    {"PROCTIME() TIMESTAMP", wall_clock, Evaluation::varying, gives_instant},
    {"TIMESTAMPTZ(STRING) TIMESTAMP", instant_of_text, Evaluation::strict, gives_instant},
    {"TIMEZONE(STRING, TIMESTAMP) TIMESTAMP", time_at_zone, Evaluation::strict, type_at_zone},
    {"TIMEZONE(STRING, DATE) TIMESTAMP", time_at_zone, Evaluation::strict, type_at_zone},
    {"TO_TIMESTAMP(DOUBLE) TIMESTAMP", timestamp_of_seconds, Evaluation::strict, type_of_seconds},
});

constexpr auto match_override_table = std::to_array<ScalarFunction>({
    {"REGEXP_MATCH(STRING, POSIX_REGEX) ARRAY<STRING>", groups_of_first_match},
    {"REGEXP_MATCHES(STRING, POSIX_REGEX, [STRING]) ARRAY<STRING>", groups_by_flags<false>},
    // The planner writes this for the rows of REGEXP_MATCHES.
    {"REGEXP_MATCH_LIST(STRING, POSIX_REGEX, [STRING]) ARRAY<ARRAY<STRING>>", groups_by_flags<true>},
});

template <TimePart last>
constexpr ScalarFunction time_part_function(std::string_view signature) {
  return {signature, by_time_part<last>, Evaluation::strict, check_time_part<last>};
}

constexpr auto standard_time_table = std::to_array<ScalarFunction>({
    {"DATE_FORMAT(TIMESTAMP, PATTERN) STRING", format_in_utc},
    time_part_function<TimePart::epoch>("DATE_PART(STRING, TIMESTAMP) BIGINT"),
    time_part_function<TimePart::epoch>("DATE_PART(STRING, DATE) BIGINT"),
    {"DATE_PART(STRING, DOUBLE) DOUBLE", part_of_interval, Evaluation::strict, check_time_part<TimePart::epoch>},
    time_part_function<TimePart::year>("DATE_TRUNC(STRING, TIMESTAMP) TIMESTAMP"),
    time_part_function<TimePart::year>("DATE_TRUNC(STRING, DATE) TIMESTAMP"),
    {"MZ_NOW() BIGINT", wall_clock, Evaluation::varying},
    {"NOW() TIMESTAMP", wall_clock, Evaluation::varying},
    {"PROCTIME() TIMESTAMP", wall_clock, Evaluation::varying},
    {"TIMESTAMPDIFF(UNIT, TIMESTAMP, TIMESTAMP) BIGINT", whole_units_between},
    {"TO_TIMESTAMP(DOUBLE) TIMESTAMP", timestamp_of_seconds},
    {"TO_TIMESTAMP(STRING) TIMESTAMP", timestamp_of_text},
});

constexpr auto postgres_time_table = std::to_array<ScalarFunction>({
    {"DATE(TIMESTAMP) DATE", date_of_time},
    {"DATE(DATE) DATE", date_of_time},
    {"DATE_BIN(BIGINT, TIMESTAMP, TIMESTAMP) TIMESTAMP", start_of_bin, Evaluation::strict, type_of_bin},
    {"MAKE_DATE(INTEGER, INTEGER, INTEGER) DATE", date_of_parts},
});

constexpr auto standard_json_table = std::to_array<ScalarFunction>({
    {"JSON_GET(STRING, STRING) STRING", json_member<false>},
    {"JSON_GET(STRING, INTEGER) STRING", json_member<false>},
    {"JSON_GET_TEXT(STRING, STRING) STRING", json_member<true>},
    {"JSON_GET_TEXT(STRING, INTEGER) STRING", json_member<true>},
});

constexpr auto standard_regex_table = std::to_array<ScalarFunction>({
    {"REGEXP_MATCH(STRING, REGEX) ARRAY<STRING>", groups_of_first_match},
    {"REGEXP_MATCHES(STRING, REGEX, [STRING]) ARRAY<STRING>", groups_by_flags<false>},
});

constexpr auto standard_string_table = std::to_array<ScalarFunction>({
    {"BTRIM(STRING, [STRING]) STRING", [](const Call& call) { return trim_characters(call, TrimmedEnd::both); }},
    {"CHAR_LENGTH(STRING) INTEGER", count_characters},
    {"CONVERT_FROM(BYTES, STRING) STRING", decode_utf8},
    {"LENGTH(STRING) INTEGER", count_characters},
    {"LOWER(STRING) STRING", [](const Call& call) { return Value::string(unicode_lower(call.text(0))); }},
    {"STR_TO_MAP(STRING, [STRING], [STRING]) MAP<STRING,STRING>", text_to_map},
    {"UPPER(STRING) STRING", [](const Call& call) { return Value::string(unicode_upper(call.text(0))); }},
});

}  // namespace

ScalarFunctions time_overrides() { return time_override_table; }
ScalarFunctions match_overrides() { return match_override_table; }
ScalarFunctions standard_time_functions() { return standard_time_table; }
ScalarFunctions postgres_time_functions() { return postgres_time_table; }
ScalarFunctions standard_json_functions() { return standard_json_table; }
ScalarFunctions standard_regex_functions() { return standard_regex_table; }
ScalarFunctions standard_string_functions() { return standard_string_table; }

}  // namespace highwater::sql
