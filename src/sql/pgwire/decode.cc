#include <fmt/core.h>

#include <bit>
#include <charconv>

#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "serde/datetime/calendar.h"
#include "sql/pgwire/message.h"
#include "sql/pgwire/values.h"
#include "sql/types/address.h"
#include "sql/types/array_text.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"

namespace highwater::sql::pg {
namespace {

using Decoded = std::optional<Value>;

Decoded integer_value(std::optional<std::int64_t> number, const PgType& type) {
  if (!number || type.size == 8) return number.transform(Value::int64);
  if (type.kind == TypeKind::bigint) return std::in_range<Oid>(*number) ? Decoded(Value::int64(*number)) : std::nullopt;
  const bool fits = type.size == 2 ? std::in_range<std::int16_t>(*number) : std::in_range<std::int32_t>(*number);
  return fits ? Decoded(Value::int32(static_cast<std::int32_t>(*number))) : std::nullopt;
}

Decoded numeric_value(std::optional<serde::Decimal> number) {
  if (!number || number->scale() > max_decimal_precision ||
      number->precision() - std::min(number->scale(), 0) > max_decimal_precision)
    return std::nullopt;
  return number->with_scale(std::max(number->scale(), 0)).transform(Value::decimal);
}

Decoded string_value(std::string_view text) {
  return is_utf8(text) && !text.contains('\0') ? Decoded(Value::string(text)) : std::nullopt;
}

bool take_byte(std::string_view& text, std::size_t digits, int base, std::string& out) {
  if (text.size() < digits) return false;
  std::uint8_t byte = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + digits, byte, base);
  text.remove_prefix(digits);
  out += static_cast<char>(byte);
  return error == std::errc() && end == text.data();
}

Decoded decode_text_bytes(std::string_view text) {
  std::string bytes;
  if (text.starts_with("\\x"))
    for (text.remove_prefix(2); !text.empty();)
      if (!take_byte(text, 2, 16, bytes)) return std::nullopt;
  while (!text.empty()) {
    const bool is_escaped = text[0] == '\\';
    if (is_escaped) text.remove_prefix(1);
    if (!is_escaped || text.starts_with('\\')) {
      bytes += text[0];
      text.remove_prefix(1);
    } else if (!take_byte(text, 3, 8, bytes)) {
      return std::nullopt;
    }
  }
  return Value::bytes(bytes);
}

Decoded decode_text_boolean(const std::string& word) {
  const auto abbreviates = [&](std::string_view full) { return !word.empty() && full.starts_with(word); };
  if (abbreviates("true") || abbreviates("yes") || word == "on" || word == "1") return Value::boolean(true);
  if (abbreviates("false") || abbreviates("no") || word == "off" || word == "0") return Value::boolean(false);
  return std::nullopt;
}

Decoded with_written_digits(Decoded time, int microseconds, const PgType& type) {
  if (!time || type.kind == TypeKind::date || microseconds == 0) return time;
  if (type.kind == TypeKind::time) return Value::int64((time->as_int() * 1000) + microseconds);
  return precise_value({time->as_int(), microseconds}, precise_type_of(scalar_type_of(type.oid))).value_or(*time);
}

Decoded decode_text_scalar(std::string_view text, const PgType& type, const TimeZone& zone) {
  if (type.oid == oids::uuid) return parse_uuid(text).transform(Value::string);
  if (type.kind == TypeKind::string) return string_value(text);
  if (type.kind == TypeKind::bytes) return decode_text_bytes(text);
  text = trimmed(text);
  if (type.category == 'D')
    return with_written_digits(parse_postgres_time(text, scalar_type_of(type.oid), zone),
                               rounded_microseconds_in(text) % 1000, type);
  if (type.kind == TypeKind::boolean) return decode_text_boolean(lower_case(text));
  if (type.kind == TypeKind::decimal) return numeric_value(serde::Decimal::parse(text));
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  if (type.oid == oids::float4)
    return whole_number<float>(text).transform([](float it) { return Value::float64(double{it}); });
  if (type.oid == oids::float8) return whole_number<double>(text).transform(Value::float64);
  return integer_value(whole_number<std::int64_t>(text), type);
}

Decoded decode_binary_numeric(FieldReader in) {
  const std::int64_t count = in.uint16();
  const std::int64_t weight = in.integer(2);
  const std::uint16_t sign = in.uint16();
  const int scale = in.uint16();
  if ((sign != 0 && sign != 0x4000) || std::max<std::int64_t>({count, std::abs(weight), scale}) > max_decimal_precision)
    return std::nullopt;
  std::string text = sign == 0 ? "0" : "-0";
  for (std::int64_t i = 0; i < count; ++i) {
    const std::uint16_t digit = in.uint16();
    if (digit > 9999) return std::nullopt;
    text += fmt::format("{:04}", digit);
  }
  const auto number = serde::Decimal::parse(fmt::format("{}E{}", text, 4 * (weight + 1 - count)));
  return number && in.is_complete() ? numeric_value(number->with_scale(scale, serde::Rounding::down)) : std::nullopt;
}

Decoded decode_binary_string(std::string_view bytes, Oid type) {
  if (type == oids::jsonb) return bytes.starts_with('\1') ? string_value(bytes.substr(1)) : std::nullopt;
  if (!has_binary_text(type)) return string_value(bytes);
  if ((type == oids::inet || type == oids::cidr) && (bytes.size() == 4 + 4 || bytes.size() == 4 + 16))
    return Value::string(NetworkAddress{std::string(bytes.substr(4)), static_cast<unsigned char>(bytes[1])}.text(
        type == oids::cidr ? NetworkAddress::Prefix::always : NetworkAddress::Prefix::unless_whole));
  if (type != oids::uuid || bytes.size() != 16) return std::nullopt;
  std::string text;
  for (const char byte : bytes) text += fmt::format("{:02x}", byte & 0xFF);
  return parse_uuid(text).transform(Value::string);
}

Decoded decode_binary_scalar(std::string_view bytes, const PgType& type) {
  using datetime::ms_per_day;
  if (type.kind == TypeKind::string) return decode_binary_string(bytes, type.oid);
  if (type.kind == TypeKind::bytes) return Value::bytes(bytes);
  if (type.kind == TypeKind::decimal) return decode_binary_numeric(FieldReader(bytes));
  if (std::ssize(bytes) != type.size) return std::nullopt;
  const std::int64_t number = FieldReader(bytes).integer(bytes.size());
  if (type.kind == TypeKind::boolean) return Value::boolean(number != 0);
  if (type.oid == oids::float4) return Value::float64(double{std::bit_cast<float>(static_cast<std::int32_t>(number))});
  if (type.oid == oids::float8) return Value::float64(std::bit_cast<double>(number));
  if (type.category != 'D')
    return integer_value(type.kind == TypeKind::bigint && type.size == 4 ? number & UINT32_MAX : number, type);
  const std::int64_t ms = datetime::floor_div(number, 1000);
  if (type.kind == TypeKind::time)
    return ms >= 0 && ms < ms_per_day ? with_written_digits(Value::time(ms), static_cast<int>(number % 1000), type)
                                      : std::nullopt;
  const std::int64_t days = epoch_days + (type.kind == TypeKind::date ? number : datetime::floor_div(ms, ms_per_day));
  // The years of the text format.
  if (const std::int64_t year = datetime::civil_from_days(days).year; year < 0 || year > 9999) return std::nullopt;
  if (type.kind == TypeKind::date) return Value::date(days);
  return with_written_digits(Value::timestamp(ms + epoch_days * ms_per_day), static_cast<int>(number - (ms * 1000)),
                             type);
}

Decoded decode_binary_array(std::string_view bytes, const PgType& element) {
  FieldReader in(bytes);
  const std::uint32_t dimensions = in.uint32();
  in.uint32();  // whether it has a NULL
  if (dimensions > 1 || in.uint32() != element.oid) return std::nullopt;
  const std::size_t count = dimensions == 1 ? in.uint32() : 0;
  if (count > std::min(max_array_items, bytes.size()) || (dimensions == 1 && in.uint32() != 1 && count > 0))
    return std::nullopt;
  std::vector<Value> items;
  while (items.size() < count) {
    const auto content = in.sized();
    Decoded item = content ? decode_binary_scalar(*content, element) : Value();
    if (!item) return std::nullopt;
    items.push_back(std::move(*item));
  }
  return in.is_complete() ? Decoded(Value::array(std::move(items))) : std::nullopt;
}

Decoded decode_text_array(std::string_view text, const PgType& element, const TimeZone& zone) {
  std::optional<std::vector<Value>> items = split_array_text(text);
  if (!items) return std::nullopt;
  for (Value& item : *items) {
    Decoded value = item.is_null() ? item : decode_text_scalar(item.as_string(), element, zone);
    if (!value) return std::nullopt;
    item = std::move(*value);
  }
  return Value::array(std::move(*items));
}

}  // namespace

int sign_of_infinite_time(std::string_view bytes, Oid type, Format format) {
  const TypeKind kind = kind_of(type);
  if (kind != TypeKind::date && kind != TypeKind::timestamp) return 0;
  if (format == Format::text) return sign_of_infinity(bytes);
  if (std::ssize(bytes) != find_scalar(type)->size) return 0;
  const std::int64_t number = FieldReader(bytes).integer(bytes.size());
  const std::int64_t greatest = kind == TypeKind::date ? INT32_MAX : INT64_MAX;
  return number == greatest ? 1 : number == -greatest - 1 ? -1 : 0;
}

PgResult<Value> decode_value(std::string_view bytes, Oid type, Format format, const TimeZone& zone) {
  const bool is_text = format == Format::text;
  Decoded value;
  // The parser reads an interval, which may have months.
  if (const PgType* scalar = find_scalar(type); scalar != nullptr && type != oids::interval && scalar->array != 0) {
    value = is_text ? decode_text_scalar(bytes, *scalar, zone) : decode_binary_scalar(bytes, *scalar);
  } else if (const PgType* element = find_element(type); element != nullptr && element->oid != oids::interval) {
    value = is_text ? decode_text_array(bytes, *element, zone) : decode_binary_array(bytes, *element);
  } else {
    return pg_error(sqlstate::not_supported, fmt::format("The type with the OID {} is not supported.", type));
  }
  if (value) return std::move(*value);
  return pg_error(is_text ? sqlstate::invalid_text : sqlstate::invalid_binary,
                  fmt::format("A value of type {} is malformed or out of range.", type_text(type)));
}

}  // namespace highwater::sql::pg
