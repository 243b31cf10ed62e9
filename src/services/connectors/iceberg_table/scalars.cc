#include "services/connectors/iceberg_table/scalars.h"

#include <highwater/serde/codec.h>

#include <charconv>
#include <cmath>
#include <string>
#include <string_view>
#include <utility>

#include "foundation/base/utf8.h"
#include "foundation/crypto/base64.h"
#include "http/message.h"
#include "serde/plain/iso_time.h"
#include "services/connect/api/value_text.h"

namespace highwater::connect::iceberg {
namespace {

using serde::Decimal;

constexpr std::int64_t micros_per_day = 86'400'000'000;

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

bool is_finer_than_micros(std::string_view text) {
  const std::size_t point = text.find_first_of(".,");
  if (point == std::string_view::npos) return false;
  const std::string_view fraction = text.substr(point + 1, text.find_first_not_of("0123456789", point + 1) - point - 1);
  return fraction.find_first_not_of('0', 6) != std::string_view::npos;
}

// `type` is time or timestamp. A number counts milliseconds, unless its schema is one of Debezium's finer ones.
std::optional<std::int64_t> to_micros(Type type, const Value& value, const Schema& schema) {
  if (value.type() == Type::string)
    return is_finer_than_micros(value.as_string()) ? std::nullopt
                                                   : serde::parse_iso_time(type, value.as_string(), 1000);
  const bool is_date = value.type() == Type::date || schema.name() == "io.debezium.time.Date";
  const auto number = to_long(value);
  if (!number || (serde::is_temporal(value.type()) && value.type() != type && !is_date)) return std::nullopt;
  if (schema.name().starts_with("io.debezium.time.Micro")) return number;
  if (schema.name().starts_with("io.debezium.time.Nano"))
    return *number % 1000 == 0 ? std::optional(*number / 1000) : std::nullopt;
  // Beyond the year 9999, a plain number is in another unit.
  constexpr std::int64_t max_plain_ms = 253'402'300'799'999;
  std::int64_t micros = 0;
  if ((value.type() != Type::timestamp && (*number > max_plain_ms || *number < -max_plain_ms)) ||
      __builtin_mul_overflow(*number, is_date ? micros_per_day : 1000, &micros))
    return std::nullopt;
  return micros;
}

std::optional<Value> to_date(const Value& value) {
  if (value.type() == Type::string) return to_int(serde::parse_iso_time(Type::date, value.as_string()));
  if (value.type() != Type::timestamp) return value.type() == Type::time ? std::nullopt : to_int(to_long(value));
  constexpr std::int64_t ms_per_day = micros_per_day / 1000;
  return value.as_int() % ms_per_day == 0 ? to_int(value.as_int() / ms_per_day) : std::nullopt;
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

std::optional<std::string> parse_uuid(std::string_view text) {
  if (text.size() != 36) return std::nullopt;
  std::string bytes;
  for (std::size_t at = 0; at < text.size(); at += 2) {
    if ((at == 8 || at == 13 || at == 18 || at == 23) && text[at++] != '-') return std::nullopt;
    std::uint8_t byte = 0;
    if (std::from_chars(&text[at], &text[at] + 2, byte, 16).ptr != &text[at] + 2) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

std::optional<Value> to_bytes(const Field& column, const Value& value) {
  std::optional<Value> bytes;
  if (value.type() == Type::bytes) bytes = value;
  if (value.type() == Type::string) {
    bytes = (column.kind == Kind::uuid ? parse_uuid(value.as_string()) : crypto::decode_base64(value.as_string()))
                .transform(Value::bytes);
  }
  if (!bytes || column.kind == Kind::binary) return bytes;
  return std::cmp_equal(bytes->as_string().size(), column.kind == Kind::uuid ? 16 : column.length) ? bytes
                                                                                                   : std::nullopt;
}

}  // namespace

std::optional<Value> to_primitive(const Field& column, const Value& value, const Schema& schema) {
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
      return to_date(value);
    case Kind::time: {
      const std::int64_t micros = to_micros(Type::time, value, schema).value_or(-1);
      return micros >= 0 && micros < micros_per_day ? std::optional(Value::int64(micros)) : std::nullopt;
    }
    case Kind::timestamp:
    case Kind::timestamptz:
      return to_micros(Type::timestamp, value, schema).transform(Value::int64);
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
