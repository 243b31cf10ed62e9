#include "connect/connectors/mysql/binlog/json_scalar.h"

#include <fmt/core.h>
#include <highwater/serde/decimal.h>

#include <bit>
#include <charconv>
#include <cmath>
#include <iterator>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "connect/connectors/mysql/binlog/cell_reader.h"
#include "connect/connectors/mysql/binlog/decimal.h"

namespace highwater::connect::mysql_binlog {
namespace {

std::string_view read_json_bytes(Cursor& in) {
  std::uint64_t size = 0;
  for (unsigned shift = 0; shift < 35; shift += 7) {
    const std::uint64_t byte = in.u8();
    size |= (byte & 0x7FU) << shift;
    if (byte < 0x80) return in.take(size);
  }
  in.fail();
  return {};
}

template <class Number>
void append_json_integer(std::string& out, Cursor& in) {
  out += std::to_string(static_cast<Number>(in.little(sizeof(Number))));
}

// Java's text where that has no exponent, and otherwise all digits of the binary number.
void append_json_double(std::string& out, Cursor& in) {
  constexpr int max_fraction_digits = 1074;
  const auto number = std::bit_cast<double>(in.little(8));
  if (!std::isfinite(number)) return in.fail();
  if (const double magnitude = std::abs(number); magnitude == 0 || (magnitude >= 1e-3 && magnitude < 1e7))
    return serde::append_double(out, number);
  char buffer[1500];
  constexpr auto fixed = std::chars_format::fixed;
  std::string_view text(buffer, std::to_chars(buffer, std::end(buffer), number, fixed, max_fraction_digits).ptr);
  text = text.substr(0, text.find_last_not_of('0') + 1);
  out += text.substr(0, text.size() - (text.ends_with('.') ? 1 : 0));
}

void append_json_clock(std::string& out, std::int64_t microseconds) {
  const std::int64_t seconds = microseconds / 1'000'000;
  out += fmt::format("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60);
  if (microseconds % 1'000'000 == 0) return;
  out += fmt::format(".{:06}", microseconds % 1'000'000);
  out.resize(out.find_last_not_of('0') + 1);
}

void append_json_time(std::string& out, ColumnType type, Cursor& in) {
  const std::uint64_t packed = in.little(8);
  const bool is_negative = packed >> 63U != 0;
  const std::uint64_t magnitude = is_negative ? 0 - packed : packed;
  const std::uint64_t microseconds = magnitude & 0xFFFFFFU;
  out += is_negative ? "\"-" : "\"";
  if (type == ColumnType::old_time || type == ColumnType::time) {
    append_json_clock(out, unpack_time(in, magnitude >> 24U, microseconds).microseconds);
  } else {
    const auto [date, time] = unpack_datetime(in, magnitude >> 24U, microseconds);
    out += fmt::format("{:04}-{:02}-{:02}", date.year, date.month, date.day);
    if (type != ColumnType::date) append_json_clock(out += ' ', time);
  }
  out += '"';
}

void append_json_decimal(std::string& out, Cursor& in) {
  const std::uint8_t precision = in.u8();
  const std::uint8_t scale = in.u8();
  if (!is_decimal_type(precision, scale)) return in.fail();
  const Decimal decimal{in.take(decimal_bytes(precision, scale)), precision, scale};
  if (in.failed() || !has_valid_digits(decimal)) return in.fail();
  append_text(out, decimal);
}

// A value of an SQL type.
void append_json_opaque(std::string& out, Cursor& in) {
  using enum ColumnType;
  const auto type = static_cast<ColumnType>(in.u8());
  Cursor value(read_json_bytes(in));
  if (type == decimal) {
    append_json_decimal(out, value);
  } else if (type == date || type == old_time || type == old_datetime || type == old_timestamp || type == time ||
             type == datetime || type == timestamp) {
    append_json_time(out, type, value);
  } else {
    append_json_string(out, crypto::encode_base64(value.rest()));
  }
  if (value.failed()) in.fail();
}

}  // namespace

void append_json_scalar(std::string& out, JsonType type, Cursor& in) {
  switch (type) {
    case JsonType::literal: {
      const std::uint8_t code = in.u8();
      out += code == 0 ? "null" : code == 1 ? "true" : "false";
      if (code > 2) in.fail();
      return;
    }
    case JsonType::int16:
      return append_json_integer<std::int16_t>(out, in);
    case JsonType::uint16:
      return append_json_integer<std::uint16_t>(out, in);
    case JsonType::int32:
      return append_json_integer<std::int32_t>(out, in);
    case JsonType::uint32:
      return append_json_integer<std::uint32_t>(out, in);
    case JsonType::int64:
      return append_json_integer<std::int64_t>(out, in);
    case JsonType::uint64:
      return append_json_integer<std::uint64_t>(out, in);
    case JsonType::float64:
      return append_json_double(out, in);
    case JsonType::string:
      return append_json_string(out, read_json_bytes(in));
    case JsonType::opaque:
      return append_json_opaque(out, in);
    case JsonType::small_object:
    case JsonType::large_object:
    case JsonType::small_array:
    case JsonType::large_array:
      break;
  }
  in.fail();
}

}  // namespace highwater::connect::mysql_binlog
