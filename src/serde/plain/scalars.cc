#include <algorithm>
#include <bit>
#include <cmath>
#include <numeric>
#include <vector>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"
#include "serde/plain/iso_time.h"
#include "serde/plain/rounding.h"

namespace highwater::serde {
namespace {

bool holds_integer(Type type) { return is_integer(type) || is_temporal(type); }

std::unexpected<Error> mismatch(Type target, const Value& value) {
  return type_mismatch(type_name(target), type_name(value.type()));
}

std::unexpected<Error> out_of_range(Type target) {
  return record_error("the number is out of range for " + std::string(type_name(target)));
}

std::optional<Decimal> exact_number(const Value& value, const CodecOptions& options) {
  const Type type = value.type();
  if (holds_integer(type) || type == Type::decimal) return value.as_decimal();
  if (type == Type::float64) return Decimal::from_double(value.as_double());
  if (type == Type::float32) return Decimal::parse(to_json(value));
  if (type == Type::string && options.lenient) return Decimal::parse(value.as_string());
  return std::nullopt;
}

Result<Value> checked_integer(Type target, std::optional<std::int64_t> number) {
  if (!number || !fits(target, *number)) return out_of_range(target);
  return Value::integer(target, *number);
}

Result<Value> to_integer(const Value& value, const Schema& schema, const CodecOptions& options) {
  const Type target = schema.type();
  const Type type = value.type();
  if (is_temporal(type) && is_temporal(target) && type != target) return mismatch(target, value);
  if (holds_integer(type)) return checked_integer(target, value.as_int());
  if (type == Type::string) {
    const auto whole = options.lenient ? whole_number<std::int64_t>(value.as_string()) : std::nullopt;
    if (whole) return checked_integer(target, whole);
    const auto time = is_temporal(target) ? parse_iso_time(target, value.as_string()) : std::nullopt;
    if (time) return checked_integer(target, time);
  }
  const auto number = exact_number(value, options);
  if (!number && type == Type::string && is_temporal(target))
    return type_mismatch(std::string(type_name(target)) + " (" + std::string(iso_example(target)) + ")",
                         "a string in another format");
  if (!number) return mismatch(target, value);
  const auto whole = number->to_int();
  if (whole && Decimal(*whole) != *number && (!options.lenient || schema.parameter(whole_parameter)))
    return type_mismatch(type_name(target), "a fraction");
  return checked_integer(target, whole);
}

Result<Value> to_float(const Value& value, Type target, const CodecOptions& options) {
  std::optional<double> number;
  if (is_number(value.type()) || is_temporal(value.type())) number = value.as_double();
  if (value.type() == Type::decimal && std::isinf(*number)) return out_of_range(target);
  if (value.type() == Type::string) {
    const std::string_view text = value.as_string();
    if (options.lenient || text == "NaN" || text == "Infinity" || text == "-Infinity") number = parse_double(text);
  }
  if (!number) return mismatch(target, value);
  if (target == Type::float64) return Value::float64(*number);
  // Anything below this rounds to a finite float.
  constexpr double float_limit = 0x1.ffffffp127;
  if (std::isfinite(*number) && std::abs(*number) >= float_limit) return out_of_range(target);
  // A double halfway between two floats may have been rounded there, as 7.038531E-26 is. Its digits decide.
  const bool is_halfway =
      std::isfinite(*number) && (std::bit_cast<std::uint64_t>(*number) & 0x1fff'ffff) == 0x1000'0000;
  const auto by_digits = is_halfway ? whole_number<float>(double_text(*number)) : std::nullopt;
  return Value::float32(by_digits.value_or(static_cast<float>(*number)));
}

// By at most a millionth of the number, or of the last digit that is kept.
bool differs_by_noise(const Decimal& number, const Decimal& rounded) {
  const double exact = Value::decimal(number).as_double();
  const double change = std::abs(exact - Value::decimal(rounded).as_double());
  return change <= 1e-6 * std::max(std::abs(exact), std::pow(10.0, -rounded.scale()));
}

Result<Value> to_decimal(const Value& value, const Schema& target, const CodecOptions& options) {
  auto number = exact_number(value, options);
  if (!number) return mismatch(Type::decimal, value);
  if (number->scale() > target.scale() && target.parameter(rounding_parameter)) {
    const Decimal rounded = number->with_scale(target.scale(), Rounding::half_up).value_or(*number);
    if (!target.parameter(whole_parameter) || differs_by_noise(*number, rounded)) number = rounded;
  }
  const auto has_room = [&] {
    return target.precision() == 0 || number->sign() == 0 ||
           number->precision() - number->scale() <= target.precision() - target.scale();
  };
  const auto scaled = has_room() ? number->with_scale(target.scale()) : std::nullopt;
  if (scaled) return Value::decimal(*scaled);
  return record_error("the number does not fit " + target.with_optional(false).to_string() + " without losing digits");
}

Result<Value> to_boolean(const Value& value, const CodecOptions& options) {
  if (value.type() == Type::string && options.lenient) {
    if (equal_ignoring_case(value.as_string(), "true")) return Value::boolean(true);
    if (equal_ignoring_case(value.as_string(), "false")) return Value::boolean(false);
  }
  return mismatch(Type::boolean, value);
}

Value with_sorted_keys(const Value& value) {
  if (!is_container(value.type())) return value;
  std::vector<std::size_t> order(value.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  const bool is_map = value.type() == Type::map;
  if (is_map) std::sort(order.begin(), order.end(), [&](auto a, auto b) { return value.key(a) < value.key(b); });
  Value result = Value::container(value.type(), value.items().size());
  Value* item = result.mutable_items().data();
  for (const std::size_t index : order) {
    if (is_map) *item++ = value.key(index);
    *item++ = with_sorted_keys(is_map ? value.value(index) : value[index]);
  }
  return result;
}

// As ksqlDB reads JSON into a STRING column: objects as JSON with sorted keys, arrays as [a, b].
void append_text(std::string& out, const Value& value, const Schema& source) {
  if (value.type() == Type::string) {
    out += value.as_string();
  } else if (value.type() == Type::bytes) {
    out += crypto::encode_base64(value.as_string());
  } else if (value.type() == Type::float64) {
    append_double(out, value.as_double());
  } else if (value.type() == Type::float32) {
    append_float(out, static_cast<float>(value.as_double()));
  } else if (value.type() == Type::array) {
    out += '[';
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (i > 0) out += ", ";
      append_text(out, value[i], source.element());
    }
    out += ']';
  } else {
    append_json(out, with_sorted_keys(value), source);
  }
}

Result<Value> to_text(const Value& value, const Schema& source, const CodecOptions& options) {
  if (value.type() == Type::bytes && is_utf8(value.as_string())) return Value::string(value.as_string());
  if (!options.lenient) return mismatch(Type::string, value);
  std::string text;
  append_text(text, value, source);
  return Value::string(text);
}

}  // namespace

Result<Value> convert_scalar(const Value& value, const Schema& target, const CodecOptions& options,
                             const Schema& source) {
  const Type type = target.type();
  if (type == Type::decimal) return to_decimal(value, target, options);
  if (holds_integer(type)) return to_integer(value, target, options);
  if (type == Type::null || type == value.type()) return value;
  if (is_float(type)) return to_float(value, type, options);
  if (type == Type::boolean) return to_boolean(value, options);
  if (type == Type::string) return to_text(value, source, options);
  if (type == Type::bytes && value.type() == Type::string) return Value::bytes(value.as_string());
  return mismatch(type, value);
}

Result<Value> convert_null(const Schema& target, const CodecOptions& options) {
  if (target.is_optional()) return options.null_as_default ? target.default_value() : Value();
  if (target.default_value().is_null()) return type_mismatch(type_name(target.type()), "null");
  return target.default_value();
}

Result<Value> missing_value(const Schema& target) {
  if (target.is_optional() || !target.default_value().is_null()) return target.default_value();
  return record_error("it is required but missing");
}

Value text_value(std::string_view text) {
  unsigned bits = 0;
  for (const char byte : text) bits |= static_cast<unsigned char>(byte);
  if (bits < 0x80 || is_utf8(text)) return Value::string(text);
  std::string repaired;
  while (!text.empty()) {
    // The three bytes of a surrogate count as one character.
    const bool is_half = text.size() >= 3 && text[0] == '\xED' && (text[1] & 0xe0) == 0xa0 && (text[2] & 0xc0) == 0x80;
    const CodePoint point = first_code_point(text).value_or(CodePoint{0xFFFD, is_half ? 3U : 1U});
    append_utf8(repaired, point.value);
    text.remove_prefix(point.bytes);
  }
  return Value::string(repaired);
}

}  // namespace highwater::serde
