#include <array>
#include <chrono>

#include "serde/datetime/calendar.h"
#include "sql/functions/scalar.h"

namespace highwater::sql {
namespace {

// A DATE or an INTEGER counts days; the other types count milliseconds.
bool counts_days(const Type& type) { return type.is(TypeKind::date) || type.is(TypeKind::integer); }

std::int64_t time_argument(const Call& call, std::size_t i) {
  return call.integer(i) * (counts_days(call.match.types[i]) ? datetime::ms_per_day : 1);
}

Value time_result(const Call& call, std::int64_t time_ms) {
  const Type& type = call.match.result;
  if (type.is(TypeKind::time)) return Value::time(datetime::floor_mod(time_ms, datetime::ms_per_day));
  if (!counts_days(type)) return type.is(TypeKind::bigint) ? Value::int64(time_ms) : Value::timestamp(time_ms);
  const std::int64_t days = datetime::floor_div(time_ms, datetime::ms_per_day);
  if (days < INT32_MIN || days > INT32_MAX) return call.fail("The date is out of range");
  return Value::integer(type.is(TypeKind::date) ? serde::Type::date : serde::Type::int32, days);
}

const datetime::TimeZone& zone_argument(const Call& call, std::size_t i) {
  static const datetime::TimeZone utc;
  return call.has(i) ? std::get<datetime::TimeZone>(call.compiled[i]) : utc;
}

Value format_by_pattern(const Call& call) {
  const auto& pattern = std::get<datetime::DatePattern>(call.compiled[1]);
  const Type& type = call.match.types[0];
  if ((type.is(TypeKind::time) && pattern.has_date_fields()) || (type.is(TypeKind::date) && pattern.has_time_fields()))
    return call.fail("The pattern has a date or time field that the value's type does not have");
  return Value::string(pattern.format(time_argument(call, 0), zone_argument(call, 2)));
}

Value parse_by_pattern(const Call& call) {
  const auto& pattern = std::get<datetime::DatePattern>(call.compiled[1]);
  const Type& type = call.match.result;
  if (type.is(TypeKind::time) && pattern.has_date_fields())
    return call.fail("The pattern has a date or time field that the result type does not have");
  // A date or a time of day has no zone, so an offset in the text must not move it.
  const bool is_local = type.is(TypeKind::time) || counts_days(type);
  const auto time = is_local ? pattern.parse_local(call.text(0)) : pattern.parse(call.text(0), zone_argument(call, 2));
  if (!time) return call.fail(time.error().text);
  if (type.is(TypeKind::date) && *time % datetime::ms_per_day != 0)
    return call.fail("The text has a time of day. Use PARSE_TIMESTAMP");
  return time_result(call, *time);
}

template <int sign>
Value add_interval(const Call& call) {
  std::int64_t time = 0;
  if (__builtin_add_overflow(time_argument(call, 2), sign * call.integer(0) * call.integer(1), &time))
    return call.fail("The time is out of range");
  return time_result(call, time);
}

Value change_time_type(const Call& call) { return time_result(call, time_argument(call, 0)); }
Value current_time(const Call& call) {
  return time_result(call, std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1));
}
Value convert_time_zone(const Call& call) {
  return Value::timestamp(zone_argument(call, 2).to_local(zone_argument(call, 1).to_utc(call.integer(0))));
}

constexpr auto time_table = std::to_array<ScalarFunction>({
    {"CONVERT_TZ(TIMESTAMP, ZONE, ZONE) TIMESTAMP", convert_time_zone},
    {"DATEADD(UNIT, INTEGER, DATE) DATE", add_interval<1>},
    {"DATESUB(UNIT, INTEGER, DATE) DATE", add_interval<-1>},
    {"DATETOSTRING(INTEGER, PATTERN) STRING", format_by_pattern},
    {"FORMAT_DATE(DATE, PATTERN) STRING", format_by_pattern},
    {"FORMAT_TIME(TIME, PATTERN) STRING", format_by_pattern},
    {"FORMAT_TIMESTAMP(TIMESTAMP, PATTERN, [ZONE]) STRING", format_by_pattern},
    {"FROM_DAYS(INTEGER) DATE", change_time_type},
    {"FROM_UNIXTIME(BIGINT) TIMESTAMP", change_time_type},
    {"PARSE_DATE(STRING, PATTERN) DATE", parse_by_pattern},
    {"PARSE_TIME(STRING, PATTERN) TIME", parse_by_pattern},
    {"PARSE_TIMESTAMP(STRING, PATTERN, [ZONE]) TIMESTAMP", parse_by_pattern},
    {"STRINGTODATE(STRING, PATTERN) INTEGER", parse_by_pattern},
    {"STRINGTOTIMESTAMP(STRING, PATTERN, [ZONE]) BIGINT", parse_by_pattern},
    {"TIMEADD(UNIT, INTEGER, TIME) TIME", add_interval<1>},
    {"TIMESTAMPADD(UNIT, INTEGER, TIMESTAMP) TIMESTAMP", add_interval<1>},
    {"TIMESTAMPSUB(UNIT, INTEGER, TIMESTAMP) TIMESTAMP", add_interval<-1>},
    {"TIMESTAMPTOSTRING(BIGINT, PATTERN, [ZONE]) STRING", format_by_pattern},
    {"TIMESUB(UNIT, INTEGER, TIME) TIME", add_interval<-1>},
    {"UNIX_DATE() INTEGER", current_time, Evaluation::varying},
    {"UNIX_DATE(DATE) INTEGER", change_time_type},
    {"UNIX_TIMESTAMP() BIGINT", current_time, Evaluation::varying},
    {"UNIX_TIMESTAMP(TIMESTAMP) BIGINT", change_time_type},
});

}  // namespace

ScalarFunctions time_functions() { return time_table; }

}  // namespace highwater::sql
