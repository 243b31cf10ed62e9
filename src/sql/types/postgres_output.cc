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
#include "sql/types/json_value.h"
#include "sql/types/system_type.h"

namespace highwater::sql {
namespace {

std::string clock_text(std::int64_t ms) {
  std::string text =
      fmt::format("{:02}:{:02}:{:02}.{:03}", ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60, ms % 1000);
  text.resize(ms % 1000 == 0 ? text.size() - 4 : text.find_last_not_of('0') + 1);
  return text;
}

void append_temporal(std::string& out, std::int64_t number, TypeKind kind, std::string_view offset = {}) {
  const std::int64_t ms = datetime::floor_mod(number, datetime::ms_per_day);
  if (kind == TypeKind::time) {
    out += clock_text(ms);
    return;
  }
  const auto [year, month, day] =
      datetime::civil_from_days(kind == TypeKind::date ? number : datetime::floor_div(number, datetime::ms_per_day));
  out += fmt::format("{:04}-{:02}-{:02}", year > 0 ? year : 1 - year, month, day);
  if (kind == TypeKind::timestamp) out += ' ' + clock_text(ms);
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

void append_duration(std::string& out, std::int64_t length) {
  const std::int64_t days = length / datetime::ms_per_day;
  const std::int64_t rest = length % datetime::ms_per_day;
  if (days != 0) out += fmt::format("{} day{}{}", days, days == 1 ? "" : "s", rest == 0 ? "" : " ");
  if (rest < 0) out += '-';
  if (days == 0 || rest != 0) out += clock_text(std::abs(rest));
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

std::string swap_case(std::string_view name) {
  const std::string lower = lower_case(name);
  const std::string upper = upper_case(name);
  if (name == lower) return upper;
  return name == upper ? lower : std::string(name);
}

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
    append_temporal(out, value.as_int(), type.kind());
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
    append_temporal(out, zone.to_local(value.as_int()), type.kind(), offset_text(zone.offset_at(value.as_int())));
  } else if (is_duration(type)) {
    append_duration(out, value.as_int());
  } else if (has_varying_scale(type)) {
    out += significant_digits(value, type).to_string();
  } else if (!type.is(TypeKind::float64) || !std::isfinite(value.as_double())) {
    append_postgres_output(out, value, type);
  } else if (is_real(type)) {
    append_shortest(out, static_cast<float>(value.as_double()), 1e6F);
  } else {
    append_shortest(out, value.as_double(), 1e15);
  }
}

}  // namespace highwater::sql
