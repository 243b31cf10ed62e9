#include "sql/types/postgres_output.h"

#include <fmt/core.h>

#include <cmath>

#include "serde/datetime/calendar.h"
#include "sql/types/conversion.h"

namespace highwater::sql {
namespace {

std::string clock_text(std::int64_t ms) {
  std::string text =
      fmt::format("{:02}:{:02}:{:02}.{:03}", ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60, ms % 1000);
  text.resize(ms % 1000 == 0 ? text.size() - 4 : text.find_last_not_of('0') + 1);
  return text;
}

void append_temporal(std::string& out, std::int64_t number, TypeKind kind) {
  const std::int64_t ms = datetime::floor_mod(number, datetime::ms_per_day);
  if (kind == TypeKind::time) {
    out += clock_text(ms);
    return;
  }
  const auto [year, month, day] =
      datetime::civil_from_days(kind == TypeKind::date ? number : datetime::floor_div(number, datetime::ms_per_day));
  out += fmt::format("{:04}-{:02}-{:02}", year > 0 ? year : 1 - year, month, day);
  if (kind == TypeKind::timestamp) out += ' ' + clock_text(ms);
  if (year <= 0) out += " BC";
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
    append_temporal(out, value.as_int(), type.kind());
  } else {
    out += value_text(value, type);
  }
}

}  // namespace highwater::sql
