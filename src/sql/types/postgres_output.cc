#include "sql/types/postgres_output.h"

#include <fmt/core.h>

#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "common/foundation/base/text.h"
#include "serde/datetime/calendar.h"
#include "sql/types/array_text.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"
#include "sql/types/json_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/system_type.h"

namespace highwater::sql {
namespace {

std::string clock_text(std::int64_t ms, int microseconds) {
  const std::int64_t fraction = (ms % 1000 * 1000) + microseconds;
  std::string text = fmt::format("{:02}:{:02}:{:02}.{:06}", ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60, fraction);
  text.resize(fraction == 0 ? text.size() - 7 : text.find_last_not_of('0') + 1);
  return text;
}

void append_temporal(std::string& out, std::int64_t number, TypeKind kind, int microseconds = 0,
                     std::string_view offset = {}) {
  const std::int64_t ms = datetime::floor_mod(number, datetime::ms_per_day);
  if (kind == TypeKind::time) {
    out += clock_text(number == datetime::ms_per_day ? number : ms, microseconds);  // 24:00 is a time
    return;
  }
  const auto [year, month, day] =
      datetime::civil_from_days(kind == TypeKind::date ? number : datetime::floor_div(number, datetime::ms_per_day));
  out += fmt::format("{:04}-{:02}-{:02}", year > 0 ? year : 1 - year, month, day);
  if (kind == TypeKind::timestamp) out += ' ' + clock_text(ms, microseconds);
  out += offset;
  if (year <= 0) out += " BC";
}

std::string offset_text(int seconds) {
  const int size = std::abs(seconds);
  std::string text = fmt::format("{}{:02}", seconds < 0 ? '-' : '+', size / 3600);
  if (size % 3600 != 0) text += fmt::format(":{:02}", size / 60 % 60);
  if (size % 60 != 0) text += fmt::format(":{:02}", size % 60);
  return text;
}

void append_timestamp(std::string& out, PreciseTime time, const Type& type, const TimeZone& zone) {
  const std::int64_t ms = time.milliseconds;
  if (!is_instant(type)) return append_temporal(out, ms, TypeKind::timestamp, time.microseconds);
  append_temporal(out, zone.to_local(ms), TypeKind::timestamp, time.microseconds, offset_text(zone.offset_at(ms)));
}

// Beyond PostgreSQL's range, a duration still has its days, and a calendar interval is a number.
void append_interval_value(std::string& out, const Value& value, const Type& type) {
  if (const std::optional<Interval> interval = interval_of(value)) return append_interval(out, *interval);
  if (!is_duration(type)) return append_postgres_output(out, value, type);
  const std::int64_t rest = value.as_int() % datetime::ms_per_day;
  out += fmt::format("{} days{}", value.as_int() / datetime::ms_per_day, rest == 0 ? "" : " ");
  if (rest != 0) append_interval(out, {.microseconds = rest * 1000});
}

// The shortest digits, with an exponent from `limit` on.
template <class Float>
void append_shortest(std::string& out, Float number, Float limit) {
  if (std::abs(number) < limit) {
    out += fmt::format("{}", number);
    return;
  }
  std::array<char, 32> text{};
  out.append(text.data(), std::to_chars(text.begin(), text.end(), number, std::chars_format::scientific).ptr);
}

void append_array(std::string& out, const Value& array, const Type& type, const TimeZone& zone) {
  if (!is_vector(type)) out += '{';
  for (const Value& item : array.items()) {
    if (&item != array.items().data()) out += is_vector(type) ? ' ' : ',';
    std::string text;
    if (!item.is_null()) append_typed_output(text, item, type.element(), zone);
    item.is_null() ? void(out += "NULL") : append_array_item(out, text);
  }
  if (!is_vector(type)) out += '}';
}

// As in the HTTP API, but with field names as PostgreSQL's clients write them.
void append_client_json(std::string& out, const Value& value, const Type& type) {
  if (value.is_null() || !type.contains(TypeKind::structure)) return append_api_json(out, value, type);
  out += type.is(TypeKind::array) ? '[' : '{';
  for (std::size_t i = 0; i < value.size(); ++i) {
    if (i > 0) out += ',';
    const bool is_map = type.is(TypeKind::map);
    if (!type.is(TypeKind::array)) {
      append_json_string(out, is_map ? value_text(value.key(i), type.key()) : swap_case(type.fields()[i].name));
      out += ':';
    }
    append_client_json(out, is_map ? value.value(i) : value[i],
                       type.is(TypeKind::structure) ? type.fields()[i].type : type.element());
  }
  out += type.is(TypeKind::array) ? ']' : '}';
}

}  // namespace

void append_postgres_output(std::string& out, const Value& value, const Type& type) {
  if (type.is(TypeKind::boolean)) {
    out += value.as_bool() ? 't' : 'f';
  } else if (type.is(TypeKind::float64) && std::isfinite(value.as_double())) {
    out += fmt::format("{}", value.as_double());
  } else if (type.is(TypeKind::bytes)) {
    out += "\\x";
    for (const char byte : value.as_string())
      for (const int shift : {4, 0}) out += "0123456789abcdef"[byte >> shift & 15];
  } else if (type.is_temporal()) {
    const PreciseTime time = time_of(value);
    append_temporal(out, type.is(TypeKind::date) ? value.as_int() : time.milliseconds, type.kind(), time.microseconds);
  } else {
    out += value_text(value, type);
  }
}

void append_typed_output(std::string& out, const Value& value, const Type& type, const TimeZone& zone) {
  if (is_postgres_json(type)) {
    append_client_json(out, value, type);
  } else if (type.is(TypeKind::array)) {
    append_array(out, value, type, zone);
  } else if (is_instant(type)) {
    append_timestamp(out, time_of(value), type, zone);
  } else if (const auto time = is_precise_time(type) ? read_precise_time(value.as_string()) : std::nullopt) {
    append_timestamp(out, *time, with_milliseconds(type), zone);
  } else if (is_interval_type(type)) {
    append_interval_value(out, value, type);

  } else if (!type.is(TypeKind::float64) || !std::isfinite(value.as_double())) {
    append_postgres_output(out, value, type);
  } else if (is_real(type)) {
    append_shortest(out, static_cast<float>(value.as_double()), 1e6F);
  } else {
    append_shortest(out, value.as_double(), 1e15);
  }
}

}  // namespace highwater::sql
