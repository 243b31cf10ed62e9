#include "connect/connectors/iceberg/table/scalars.h"

#include <highwater/serde/codec.h>

#include <cmath>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/message.h"
#include "connect/api/scanning.h"
#include "connect/api/value_text.h"
#include "connect/connectors/iceberg/table/logical_types.h"
#include "serde/plain/iso_time.h"

namespace highwater::connect::iceberg {
namespace {

using serde::Decimal;

constexpr std::int64_t micros_per_day = 86'400'000'000, nanos_per_millisecond = 1'000'000;

std::string float_text(float number) {
  std::string text;
  serde::append_float(text, number);
  return text;
}

// A float counts as its shortest text.
std::optional<Decimal> exact_number(const Value& value) {
  if (value.type() == Type::string) return Decimal::parse(value.as_string());
  if (value.type() == Type::float32) return Decimal::parse(float_text(static_cast<float>(value.as_double())));
  if (value.type() == Type::float64) return Decimal::from_double(value.as_double());
  return serde::is_number(value.type()) ? std::optional(value.as_decimal()) : std::nullopt;
}

std::optional<std::int64_t> to_long(const Value& value) {
  if (serde::is_integer(value.type()) || serde::is_temporal(value.type())) return value.as_int();
  const auto whole = exact_number(value).and_then([](const Decimal& number) { return number.with_scale(0); });
  return whole ? whole->to_int() : std::nullopt;
}

std::optional<Value> to_int(std::optional<std::int64_t> number) {
  if (!number || !std::in_range<std::int32_t>(*number)) return std::nullopt;
  return Value::int32(static_cast<std::int32_t>(*number));
}

std::optional<double> to_double(const Value& value) {
  if (serde::is_float(value.type())) return value.as_double();
  constexpr std::int64_t exact_max = std::int64_t{1} << 53;
  if (serde::is_integer(value.type()) && value.as_int() >= -exact_max && value.as_int() <= exact_max)
    return value.as_double();
  const auto number = exact_number(value);
  // NaN and the infinities
  if (!number) return value.type() == Type::string ? serde::parse_double(value.as_string()) : std::nullopt;
  return Decimal::from_double(number->to_double()) == number ? std::optional(number->to_double()) : std::nullopt;
}

std::optional<Value> to_float(const Value& value) {
  const auto wide = to_double(value);
  if (!wide) return std::nullopt;
  const auto narrow = static_cast<float>(*wide);
  const bool is_exact = narrow == *wide || std::isnan(*wide) || serde::parse_double(float_text(narrow)) == wide;
  return is_exact ? std::optional(Value::float32(narrow)) : std::nullopt;
}

std::optional<Value> to_decimal(const Field& column, const Value& value) {
  const auto scaled =
      exact_number(value).and_then([&](const Decimal& number) { return number.with_scale(column.scale); });
  return scaled && scaled->precision() <= column.length ? std::optional(Value::decimal(*scaled)) : std::nullopt;
}

std::optional<Value> to_boolean(const Value& value) {
  if (value.type() == Type::boolean) return value;
  for (const bool truth : {false, true})
    if (value.type() == Type::string && http::equals_ignoring_case(value.as_string(), truth ? "true" : "false"))
      return Value::boolean(truth);
  return std::nullopt;
}

// Debezium ends its ISO dates and times with the zone.
std::string_view without_utc_mark(std::string_view text) {
  return text.substr(0, text.size() - (text.ends_with('Z') ? 1 : 0));
}

std::optional<LogicalType> unit_of(const Value& value, const Schema& schema) {
  const auto logical = logical_type_of(schema || !serde::is_temporal(value.type()) ? schema : Schema(value.type()));
  return logical && logical->unit_ns > 0 ? logical : std::nullopt;
}

// Debezium has these numbers in milliseconds as in microseconds, and the words in a ZonedTimestamp.
std::optional<std::int64_t> infinite_micros(const Value& value, const Schema& schema) {
  constexpr std::pair<std::string_view, std::int64_t> infinities[] = {{"infinity", 9'223'372'036'825'200'000},
                                                                      {"-infinity", -9'223'372'036'832'400'000}};
  const bool is_number = value.type() == Type::int64 || value.type() == Type::timestamp;
  for (const auto& [word, number] : infinities) {
    if (value.type() == Type::string && value.as_string() == word) return number;
    if (is_number && value.as_int() == number && unit_of(value, schema).value_or(LogicalType()).unit_ns > 1)
      return number;
  }
  return std::nullopt;
}

// In the unit of a time or timestamp column, rounded down. A number without a logical type counts milliseconds.
std::optional<std::int64_t> to_time(const Field& column, const Value& value, const Schema& schema) {
  const bool is_time = column.kind == Kind::time;
  const std::int64_t unit_ns = column.is_nanos ? 1 : 1000;
  if (const auto infinite = infinite_micros(value, schema); infinite && !is_time && !column.is_nanos) return infinite;
  if (value.type() == Type::string) {
    return serde::parse_iso_time(is_time ? Type::time : Type::timestamp, without_utc_mark(value.as_string()),
                                 nanos_per_millisecond / unit_ns);
  }
  const auto number = to_long(value);
  const auto given = unit_of(value, schema);
  if (!number || (given && given->kind != Kind::int64 && (given->kind == Kind::time) != is_time)) return std::nullopt;
  // Beyond the year 9999, a plain number is in another unit.
  constexpr std::int64_t max_plain_ms = 253'402'300'799'999;
  if (!given && (*number > max_plain_ms || *number < -max_plain_ms)) return std::nullopt;
  const std::int64_t given_ns = given ? given->unit_ns : nanos_per_millisecond;
  if (given_ns < unit_ns) return (*number / unit_ns) - (*number % unit_ns < 0 ? 1 : 0);
  std::int64_t units = 0;
  return __builtin_mul_overflow(*number, given_ns / unit_ns, &units) ? std::nullopt : std::optional(units);
}

std::optional<Value> to_date(const Value& value, const Schema& schema) {
  if (value.type() == Type::string)
    return to_int(serde::parse_iso_time(Type::date, without_utc_mark(value.as_string())));
  const auto number = to_long(value);
  const auto given = unit_of(value, schema);
  if (!number || !given) return to_int(number);
  const std::int64_t per_day = 1000 * micros_per_day / given->unit_ns;
  const bool has_date = given->kind != Kind::time && given->kind != Kind::int64;
  return has_date && *number % per_day == 0 ? to_int(*number / per_day) : std::nullopt;
}

std::optional<Value> to_text(const Value& value, const Schema& schema) {
  if (value.type() == Type::string || value.type() == Type::bytes)
    return value.type() == Type::string && is_utf8(value.as_string()) ? std::optional(value) : std::nullopt;
  if (serde::is_temporal(value.type())) {
    const auto text = serde::format_iso_time(value.type(), value.as_int());
    return text ? std::optional(Value::string(*text + (value.type() == Type::timestamp ? "Z" : ""))) : std::nullopt;
  }
  return Value::string(serde::is_container(value.type()) ? serde::to_json(value, schema) : literal_text(value, schema));
}

std::optional<Value> to_bytes(const Field& column, const Value& value) {
  std::optional<Value> bytes;
  if (value.type() == Type::bytes) bytes = value;
  if (value.type() == Type::string) {
    bytes = (column.kind == Kind::uuid ? bytes_of_uuid(std::string(value.as_string()))
                                       : crypto::decode_base64(value.as_string()))
                .transform(Value::bytes);
  }
  if (!bytes || column.kind == Kind::binary) return bytes;
  return std::cmp_equal(bytes->as_string().size(), column.kind == Kind::uuid ? 16 : column.length) ? bytes
                                                                                                   : std::nullopt;
}

}  // namespace

std::optional<Value> to_primitive(const Field& column, const Value& value, const Schema& schema) {
  if (cdc::is_variable_decimal(schema)) {
    const auto number = cdc::variable_decimal(value);
    if (number && column.kind == Kind::string) return Value::string(number->to_string());
    return number ? to_primitive(column, Value::decimal(*number), {}) : std::nullopt;
  }
  // MySQL's BOOLEAN is an alias of TINYINT(1), so a field changes between them when its table is rebuilt.
  if (schema && column.kind == Kind::boolean && serde::is_integer(value.type()) && (value.as_int() & ~1) == 0)
    return Value::boolean(value.as_int() == 1);
  if (schema && value.type() == Type::boolean && (column.kind == Kind::int32 || column.kind == Kind::int64))
    return to_primitive(column, Value::int32(value.as_bool() ? 1 : 0), {});
  switch (column.kind) {
    case Kind::boolean:
      return to_boolean(value);
    case Kind::int32:
      return to_int(to_long(value));
    case Kind::int64:
      return to_long(value).transform(Value::int64);
    case Kind::float32:
      return to_float(value);
    case Kind::float64:
      return to_double(value).transform(Value::float64);
    case Kind::decimal:
      return to_decimal(column, value);
    case Kind::date:
      return to_date(value, schema);
    case Kind::time: {
      const std::int64_t micros = to_time(column, value, schema).value_or(-1);
      return micros >= 0 && micros < micros_per_day ? std::optional(Value::int64(micros)) : std::nullopt;
    }
    case Kind::timestamp:
    case Kind::timestamptz:
      return to_time(column, value, schema).transform(Value::int64);
    case Kind::string:
      return to_text(value, schema);
    case Kind::uuid:
    case Kind::binary:
    case Kind::fixed:
      return to_bytes(column, value);
    case Kind::structure:
    case Kind::list:
    case Kind::map:
      break;
  }
  return std::nullopt;
}

}  // namespace highwater::connect::iceberg
