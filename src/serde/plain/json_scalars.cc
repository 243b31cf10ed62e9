#include "serde/plain/json_scalars.h"

#include <cmath>
#include <cstdint>
#include <optional>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "serde/plain/conversion.h"

namespace highwater::serde {
namespace {

bool is_json_number(std::string_view text) {
  const auto take = [&](char one, char other) {
    const bool is_there = text.starts_with(one) || text.starts_with(other);
    if (is_there) text.remove_prefix(1);
    return is_there;
  };
  const auto take_digits = [&] {
    const std::size_t before = text.size();
    while (!text.empty() && text[0] >= '0' && text[0] <= '9') text.remove_prefix(1);
    return text.size() < before;
  };
  take('-', '-');
  if (!take('0', '0') && !take_digits()) return false;
  if (take('.', '.') && !take_digits()) return false;
  if (!take('e', 'E')) return text.empty();
  take('+', '-');
  return take_digits() && text.empty();
}

// The most common number, checked and converted in one pass: up to 18 digits, without a sign or a leading zero.
std::optional<std::int64_t> plain_integer(std::string_view text) {
  if (text.empty() || text.size() > 18 || (text[0] == '0' && text.size() > 1)) return std::nullopt;
  std::int64_t number = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return std::nullopt;
    number = (10 * number) + (digit - '0');
  }
  return number;
}

}  // namespace

std::unexpected<Error> invalid_json() { return record_error("the text is not valid JSON"); }

Result<Value> from_json_string(std::string_view text, const Schema& target, const CodecOptions& options) {
  const Type type = target.type();
  if (type == Type::string || type == Type::null) return Value::string(text);
  if (type != Type::bytes && (type != Type::decimal || !options.decimals_as_base64)) {
    return convert_scalar(Value::string(text), target, options);
  }
  const auto bytes = crypto::decode_base64(text);
  if (!bytes) return type_mismatch("base64", "a string in another format");
  if (type == Type::bytes) return Value::bytes(*bytes);
  const auto number = Decimal::from_bytes(*bytes, target.scale());
  if (!number) return record_error("the decimal is empty or too long");
  return convert_scalar(Value::decimal(*number), target, options);
}

Result<Value> from_json_number(std::string_view token, const Schema& target, const CodecOptions& options) {
  const Type type = target.type();
  if (const auto plain = type == Type::int64 ? plain_integer(token) : std::nullopt) return Value::int64(*plain);
  if (!is_json_number(token)) return invalid_json();
  if (type == Type::string && options.lenient) return Value::string(token);
  if (const auto whole = is_float(type) ? std::nullopt : whole_number<std::int64_t>(token)) {
    if (type == Type::int64 || type == Type::null) return Value::int64(*whole);
    return convert_scalar(Value::int64(*whole), target, options);
  }
  if (is_float(type) || (type == Type::null && options.fractions_as_double)) {
    const auto number = parse_double(token);
    if (!number || std::isinf(*number)) return record_error("the number is out of range for float64");
    return convert_scalar(Value::float64(*number), target, options);
  }
  const auto number = Decimal::parse(token);
  if (!number) return record_error("the number has more than " + std::to_string(Decimal::max_digits) + " digits");
  // A decimal has no negative zero.
  if (type == Type::null && number->sign() == 0 && token[0] == '-') return Value::float64(-0.0);
  return convert_scalar(Value::decimal(*number), target, options);
}

}  // namespace highwater::serde
