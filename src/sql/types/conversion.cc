#include "sql/types/conversion.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "serde/datetime/calendar.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

using datetime::ms_per_day;

bool children_satisfy(const Type& from, const Type& to, bool (*rule)(const Type&, const Type&)) {
  if (from.kind() != to.kind()) return false;
  for (std::size_t i = 0; i < from.fields().size(); ++i) {
    const auto target = from.is(TypeKind::structure) ? to.field_index(from.fields()[i].name) : i;
    if (target && !rule(from.fields()[i].type, to.fields()[*target].type)) return false;
  }
  return true;
}

std::optional<Value> string_to_boolean(std::string_view text, Conversion conversion) {
  const std::string word = upper_case(trim_controls(text));
  const auto abbreviates = [&](std::string_view full) { return !word.empty() && full.starts_with(word); };
  if (abbreviates("TRUE") || abbreviates("YES"))
    return Value::boolean(conversion == Conversion::implicit || word == "TRUE");
  if (conversion == Conversion::cast || abbreviates("FALSE") || abbreviates("NO")) return Value::boolean(false);
  return std::nullopt;
}

std::optional<Value> convert_to_integer(const Value& value, const Type& from, const Type& to, Conversion conversion) {
  std::optional<std::int64_t> number = value.as_int();
  if (from.is(TypeKind::string)) {
    const std::string_view text = trim_controls(value.as_string());
    number = whole_number<std::int64_t>(text.substr(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0));
  } else if (from.is(TypeKind::decimal)) {
    number = value.as_decimal().to_int_wrapping();
  } else if (from.is(TypeKind::float64)) {
    number = truncate_double(value.as_double());
    if (to.is(TypeKind::integer)) number = std::clamp<std::int64_t>(*number, INT32_MIN, INT32_MAX);
  }
  if (!number) return std::nullopt;
  Value result = wrap_integer(to.kind(), static_cast<std::uint64_t>(*number));
  if (result.as_int() != *number && (conversion == Conversion::implicit || from.is(TypeKind::string)))
    return std::nullopt;
  return result;
}

std::optional<Value> convert_to_decimal(const Value& value, const Type& from, const Type& to, Conversion conversion) {
  std::optional<serde::Decimal> number;
  if (from.is(TypeKind::string)) {
    number = serde::Decimal::parse(trim_controls(value.as_string()));
  } else {
    number = from.is(TypeKind::float64) ? serde::Decimal::from_double(value.as_double()) : value.as_decimal();
  }
  if (!number) return std::nullopt;
  return decimal_value(*number, to,
                       conversion == Conversion::cast ? serde::Rounding::half_up : serde::Rounding::unnecessary);
}

std::optional<Value> convert_to_temporal(const Value& value, const Type& from, const Type& to) {
  PreciseTime time = time_of(value);
  if (from.is(TypeKind::string)) {
    std::string iso(trim_controls(value.as_string()));
    if (to.is(TypeKind::date)) return datetime::parse_iso_date(iso).transform(Value::date);
    // Standard SQL has a blank between the date and the time.
    if (constexpr std::size_t date_size = 10; iso.size() > date_size && iso[date_size] == ' ') iso[date_size] = 'T';
    const auto read = to.is(TypeKind::time) ? datetime::parse_iso_time(iso) : datetime::parse_iso_timestamp(iso);
    return read ? time_value(PreciseTime{*read, microseconds_in(iso)}.total(), to) : std::nullopt;
  }
  if (to.is(TypeKind::date)) {
    const std::int64_t days = datetime::floor_div(time.milliseconds, ms_per_day);
    return std::abs(days) > INT32_MAX ? std::nullopt : std::optional(Value::date(days));
  }
  if (to.is(TypeKind::time) && !from.is(TypeKind::time))
    time.milliseconds = datetime::floor_mod(time.milliseconds, ms_per_day);
  return time_value(time.total(), to);
}

// The digits after the milliseconds appear only if the time has any.
std::string iso_text(const Value& value, TypeKind kind) {
  const auto [milliseconds, microseconds] = time_of(value);
  if (kind == TypeKind::time && microseconds == 0) return datetime::format_iso_time(milliseconds);
  std::string text = datetime::format_iso_timestamp(milliseconds);
  if (kind == TypeKind::time) text.erase(0, text.find('T') + 1);
  return microseconds == 0 ? text : fmt::format("{}{:03}", text, microseconds);
}

std::optional<Value> convert_to_primitive(const Value& value, const Type& from, const Type& to, Conversion conversion) {
  if (to.is(TypeKind::string)) return Value::string(value_text(value, from));
  if (to.is(TypeKind::boolean)) return string_to_boolean(value.as_string(), conversion);
  if (to.is(TypeKind::decimal)) return convert_to_decimal(value, from, to, conversion);
  if (to.is_temporal()) return convert_to_temporal(value, from, to);
  if (!to.is(TypeKind::float64)) return convert_to_integer(value, from, to, conversion);
  if (from.is_numeric()) return Value::float64(value.as_double());
  return serde::parse_double(trim_controls(value.as_string())).transform(Value::float64);
}

Result<Value> convert_nested(const Value& value, const Type& from, const Type& to, Conversion conversion) {
  const bool is_struct = to.is(TypeKind::structure);
  std::vector<Value> items(is_struct ? to.fields().size() : value.items().size());
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Type::Field& target = to.fields()[i % to.fields().size()];
    const auto source = is_struct ? from.field_index(target.name) : i;
    if (!source) continue;
    auto item = convert(value[*source], from.fields()[*source % from.fields().size()].type, target.type, conversion);
    if (!item) return item;
    items[i] = std::move(*item);
  }
  if (is_struct) return Value::structure(std::move(items));
  return to.is(TypeKind::map) ? Value::map(std::move(items)) : Value::array(std::move(items));
}

std::string nested_text(const Value& value, const Type& type) {
  std::string out;
  for (std::size_t i = 0; i < value.items().size(); ++i) {
    const Type::Field& field = type.fields()[i % type.fields().size()];
    if (type.is(TypeKind::structure)) {
      if (value[i].is_null()) continue;
      out += (out.empty() ? "" : ",") + field.name + "=";
    } else if (i > 0) {
      out += type.is(TypeKind::map) && i % 2 == 1 ? "=" : ", ";
    }
    out += value_text(value[i], field.type);
  }
  return out;
}

}  // namespace

bool can_cast(const Type& from, const Type& to) {
  if (from.is(TypeKind::null) || (from.is_numeric() && to.is_numeric())) return true;
  if (to.is(TypeKind::string)) return !from.is(TypeKind::bytes);
  if (from.is(TypeKind::string)) return !to.is_nested() && !to.is(TypeKind::bytes);
  if (from.is(TypeKind::timestamp)) return to.is_temporal();
  return (from.is(TypeKind::date) && to.is(TypeKind::timestamp)) || children_satisfy(from, to, can_cast);
}

bool can_assign(const Type& from, const Type& to) {
  if (from.is(TypeKind::null) || (from.is(TypeKind::string) && to.is_temporal())) return true;
  if (from.is_numeric() && to.is_numeric()) return from.kind() <= to.kind();
  return children_satisfy(from, to, can_assign);
}

Result<Value> convert(const Value& value, const Type& from, const Type& to, Conversion conversion) {
  if (value.is_null()) return value;
  if (to.is_nested()) return convert_nested(value, from, to, conversion);
  if (from.kind() == to.kind() && !to.is(TypeKind::decimal) && from.has_microseconds() == to.has_microseconds())
    return value;
  if (auto result = convert_to_primitive(value, from, to, conversion)) return std::move(*result);
  return failure("Cannot convert '" + printable(value_text(value, from).substr(0, 80)) + "' to " + to.text());
}

std::int64_t truncate_double(double number) {
  if (std::isnan(number)) return 0;
  return number >= 0x1p63 ? INT64_MAX : static_cast<std::int64_t>(std::max(number, -0x1p63));
}

std::string_view trim_controls(std::string_view text) {
  while (!text.empty() && static_cast<unsigned char>(text.front()) <= ' ') text.remove_prefix(1);
  while (!text.empty() && static_cast<unsigned char>(text.back()) <= ' ') text.remove_suffix(1);
  return text;
}

std::string value_text(const Value& value, const Type& type) {
  switch (value.is_null() ? TypeKind::null : type.kind()) {
    case TypeKind::null:
      break;
    case TypeKind::boolean:
      return value.as_bool() ? "true" : "false";
    case TypeKind::integer:
    case TypeKind::bigint:
      return std::to_string(value.as_int());
    case TypeKind::decimal:
      return value.as_decimal().to_string();
    case TypeKind::float64:
      return serde::double_text(value.as_double());
    case TypeKind::string:
      return std::string(value.as_string());
    case TypeKind::bytes:
      return crypto::encode_base64(value.as_string());
    case TypeKind::date:
      return datetime::format_iso_date(value.as_int());
    case TypeKind::time:
    case TypeKind::timestamp:
      return iso_text(value, type.kind());
    case TypeKind::array:
      return "[" + nested_text(value, type) + "]";
    case TypeKind::map:
      return "{" + nested_text(value, type) + "}";
    case TypeKind::structure:
      return "Struct{" + nested_text(value, type) + "}";
  }
  return "null";
}

std::strong_ordering compare_values(const Value& left, const Value& right) {
  const bool is_bytes = left.type() == serde::Type::bytes;
  if (left.type() != right.type() || (!is_bytes && left.type() != serde::Type::string)) return left <=> right;
  const std::string_view first = left.as_string();
  const std::string_view second = right.as_string();
  const auto [a, b] = std::ranges::mismatch(first, second);
  if (a == first.end() || b == second.end()) return first.size() <=> second.size();
  // In UTF-16, U+E000 to U+FFFF sort after the surrogate pairs.
  const auto rank = [&](char c) {
    const int byte = static_cast<unsigned char>(c);
    if (is_bytes) return byte ^ 0x80;
    return byte == 0xEE || byte == 0xEF ? byte + 0x100 : byte;
  };
  return rank(*a) <=> rank(*b);
}

}  // namespace highwater::sql
