// Values from the binlog's cells. A snapshot's text is parsed to cells, so these rules hold for both.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <limits>
#include <variant>

#include "common/foundation/base/try.h"
#include "connect/api/scanning.h"
#include "connect/connectors/mysql/types/column_type.h"
#include "connect/connectors/mysql/types/timestamp_text.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::mysql_types {
namespace {

using mysql_schema::DataType;

Result<std::int64_t> days_of(mysql_binlog::Date date, const TypeOptions& options) {
  if (date.year == 0 || date.month == 0 || date.day == 0)
    return failure("the date's year, month or day is zero; correct it, and add NO_ZERO_IN_DATE to sql_mode");
  const int century = !options.adjusts_years || date.year > 99 ? 0 : date.year < 70 ? 2000 : 1900;
  const std::int64_t days = datetime::days_from_civil({date.year + century, date.month, date.day});
  if (date.month > 12 || (date.day > 28 && datetime::civil_from_days(days).day != date.day))
    return failure("the date does not exist; correct it, and remove ALLOW_INVALID_DATES from sql_mode");
  return days;
}

std::string zero_padded(std::string_view bytes, std::size_t size) {
  std::string padded(bytes);
  padded.resize(std::max(size, bytes.size()), '\0');
  return padded;
}

std::string inet4_text(std::string_view bytes) {
  const auto part = [&](std::size_t at) { return static_cast<std::uint8_t>(bytes[at]); };
  return fmt::format("{}.{}.{}.{}", part(0), part(1), part(2), part(3));
}

// As MariaDB prints it. Unlike inet_ntop(), it also shortens a single group of zeros.
std::string inet6_text(std::string_view bytes) {
  const auto group = [&](std::size_t at) {
    return static_cast<std::uint8_t>(bytes[2 * at]) << 8 | static_cast<std::uint8_t>(bytes[(2 * at) + 1]);
  };
  std::size_t gap = 8;
  std::size_t gap_size = 0;
  for (std::size_t at = 0, zeros = 0; at < 8; ++at) {
    zeros = group(at) == 0 ? zeros + 1 : 0;
    if (zeros > gap_size) {
      gap_size = zeros;
      gap = at + 1 - zeros;
    }
  }
  if (gap == 0 && (gap_size == 6 || (gap_size == 5 && group(5) == 0xFFFF)))
    return (gap_size == 6 ? "::" : "::ffff:") + inet4_text(bytes.substr(12));
  std::string text;
  for (std::size_t at = 0; at < 8; at += at == gap ? gap_size : 1)
    text += at == gap ? "::" : fmt::format("{}{:x}", text.empty() || text.ends_with(':') ? "" : ":", group(at));
  return text;
}

template <class Number>
Number read_little_endian(std::string_view bytes, std::size_t at) {
  Number number{};
  std::memcpy(&number, bytes.data() + at, sizeof number);
  return number;
}

}  // namespace

Result<Value> ColumnType::from_binlog(const mysql_binlog::Cell& cell) const {
  return std::visit([this](const auto& content) { return convert(content); }, cell);
}

Result<Value> ColumnType::convert(mysql_binlog::Absent) const {
  return failure("the row event lacks its value; set binlog_row_image=FULL");
}

Result<Value> ColumnType::convert(mysql_binlog::Null) const {
  if (column_.nullable) return Value();
  return failure("it is NULL, but defined as NOT NULL");
}

Result<Value> ColumnType::convert(mysql_binlog::Integer number) const {
  const Type type = schema_.type();
  if (type == Type::boolean) return Value::boolean(number.as_unsigned != 0);
  if (!column_.is_unsigned) return Value::integer(type, number.as_signed);
  if (number.as_unsigned <= std::numeric_limits<std::int64_t>::max()) {
    const auto small = static_cast<std::int64_t>(number.as_unsigned);
    return type == Type::decimal ? Value::decimal(serde::Decimal(small)) : Value::integer(type, small);
  }
  if (type == Type::decimal) return decimal_from_text(std::to_string(number.as_unsigned));
  return failure("the value exceeds 2^63 - 1; set bigint.unsigned.handling.mode=precise");
}

Result<Value> ColumnType::convert(double number) const {
  if (column_.type == DataType::float64) return Value::float64(number);
  const auto stored = static_cast<float>(number);
  return schema_.type() == Type::float32 ? Value::float32(stored) : Value::float64(stored);
}

Result<Value> ColumnType::convert(const mysql_binlog::Decimal& number) const {
  if (number.precision <= 38 && schema_.type() == Type::decimal) {
    const __int128 digits = unscaled(number);
    if (const auto small = static_cast<std::int64_t>(digits); small == digits)
      return Value::decimal(serde::Decimal(small, number.scale));
  }
  std::string text;
  append_text(text, number);
  return decimal_from_text(text);
}

Result<Value> ColumnType::convert(mysql_binlog::Date date) const { return convert(mysql_binlog::DateTime{date, 0}); }

Result<Value> ColumnType::convert(mysql_binlog::Time time) const {
  const bool is_text = schema_.type() == Type::string;
  if ((is_text || unit_us_ != 1) && (time.microseconds < 0 || time.microseconds > us_per_day - (is_text ? 1 : 0)))
    return failure("the value is not a time of day; set time.precision.mode=adaptive_time_microseconds");
  return time_value(time.microseconds);
}

Result<Value> ColumnType::convert(mysql_binlog::DateTime time) const {
  if (time.date == mysql_binlog::Date()) return column_.nullable ? Value() : time_value(0);
  HW_ASSIGN(const std::int64_t days, days_of(time.date, options_));
  return time_value((days * us_per_day) + time.microseconds);
}

// Of a DATE, TIME or DATETIME.
Result<Value> ColumnType::time_value(std::int64_t microseconds) const {
  const DataType type = column_.type;
  if (options_.times == TypeOptions::Times::isostring) {
    const Value whole = without_trailing_zeros(zoned_timestamp(microseconds, 6));
    if (type == DataType::date) return Value::string(std::string(whole.as_string().substr(0, 10)) + 'Z');
    return type == DataType::time ? Value::string(whole.as_string().substr(11)) : whole;
  }
  if (type == DataType::date || options_.times != TypeOptions::Times::nanoseconds)
    return Value::integer(schema_.type(),
                          datetime::floor_div(microseconds, type == DataType::date ? us_per_day : unit_us_));
  if (std::int64_t nanoseconds = 0; !__builtin_mul_overflow(microseconds, 1000, &nanoseconds))
    return Value::int64(nanoseconds);
  return failure("nanoseconds cover only the years 1677 to 2262; set time.precision.mode=microseconds");
}

Result<Value> ColumnType::convert(mysql_binlog::Timestamp time) const {
  if (time.microseconds <= 0 && column_.nullable) return Value();
  return zoned_timestamp(std::max<std::int64_t>(time.microseconds, 0), column_.length.value_or(0));
}

Result<Value> ColumnType::convert(mysql_binlog::Year year) const { return Value::int32(year.year); }

Result<Value> ColumnType::convert(mysql_binlog::Bits bits) const {
  if (schema_.type() == Type::boolean) return Value::boolean(bits.value != 0);
  const auto bytes = std::bit_cast<std::array<char, 8>>(bits.value);
  return Value::bytes({bytes.data(), static_cast<std::size_t>(std::clamp(column_.length.value_or(1), 1, 64) + 7) / 8});
}

Result<Value> ColumnType::convert(mysql_binlog::EnumIndex label) const {
  if (label.index > column_.labels.size())
    return failure("the value is an ENUM label that is not in the column's definition");
  return Value::string(label.index == 0 ? std::string_view() : column_.labels[label.index - 1U]);
}

Result<Value> ColumnType::convert(mysql_binlog::SetMembers members) const {
  std::string text;
  for (std::uint64_t mask = members.mask; mask != 0; mask &= mask - 1) {
    const auto index = static_cast<std::size_t>(std::countr_zero(mask));
    if (index >= column_.labels.size())
      return failure("the value has a SET member that is not in the column's definition");
    if (!text.empty()) text += ',';
    text += column_.labels[index];
  }
  return Value::string(text);
}

Result<Value> ColumnType::convert(mysql_binlog::String string) const {
  const std::string_view bytes = string.bytes;
  const DataType type = column_.type;
  if (has_charset(type)) return charset_.to_value(bytes);
  if (type == DataType::vector) return convert(mysql_binlog::Vector{bytes});
  if (type == DataType::uuid) return Value::string(uuid_text_of(zero_padded(bytes.substr(0, 16), 16)));
  if (type == DataType::inet4) return Value::string(inet4_text(zero_padded(bytes, 4)));
  if (type == DataType::inet6) return Value::string(inet6_text(zero_padded(bytes, 16)));
  const auto size =
      static_cast<std::size_t>(type == DataType::binary ? std::clamp(column_.length.value_or(1), 0, 255) : 0);
  if (bytes.size() >= size) return capture::binary_value(options_.modes.binary, bytes);
  return capture::binary_value(options_.modes.binary, zero_padded(bytes, size));
}

Result<Value> ColumnType::convert(const mysql_binlog::BinaryJson& json) const {
  std::string text;
  HW_TRY(append_text(text, json));
  return charset_.to_value(text);
}

Result<Value> ColumnType::convert(mysql_binlog::Geometry geometry) const {
  const bool is_point = schema_.fields().size() == 4;
  // ADD COLUMN leaves no bytes in the existing rows of a NOT NULL column.
  if (geometry.bytes.empty()) {
    if (column_.nullable) return Value();
    const Value none = Value::float64(std::numeric_limits<double>::quiet_NaN());
    if (is_point) return Value::structure({none, none, Value(), Value()});
    return Value::structure({Value::bytes({"\1\7\0\0\0\0\0\0\0", 9}), Value()});  // an empty GEOMETRYCOLLECTION
  }
  if (geometry.bytes.size() < 9) return failure("the geometry is damaged");
  const auto srid_number = read_little_endian<std::int32_t>(geometry.bytes, 0);
  const Value srid = srid_number == 0 ? Value() : Value::int32(srid_number);
  const std::string_view wkb = geometry.bytes.substr(4);
  if (!is_point) return Value::structure({Value::bytes(wkb), srid});
  const bool is_little_endian = wkb.starts_with({"\1\1\0\0\0", 5});
  if (wkb.size() != 21 || !(is_little_endian || wkb.starts_with({"\0\0\0\0\1", 5})))
    return failure("the geometry is not a point");
  const auto coordinate = [&](std::size_t at) {
    const auto bits = read_little_endian<std::uint64_t>(wkb, at);
    return Value::float64(std::bit_cast<double>(is_little_endian ? bits : std::byteswap(bits)));
  };
  return Value::structure({coordinate(5), coordinate(13), Value::bytes(wkb), srid});
}

Result<Value> ColumnType::convert(mysql_binlog::Vector vector) const {
  if (vector.bytes.size() % sizeof(float) != 0) return failure("the vector is damaged");
  Value array = Value::container(Type::array, vector.bytes.size() / sizeof(float));
  std::size_t at = 0;
  for (Value& element : array.mutable_items())
    element = Value::float32(read_little_endian<float>(vector.bytes, sizeof(float) * at++));
  return array;
}

}  // namespace highwater::connect::mysql_types
