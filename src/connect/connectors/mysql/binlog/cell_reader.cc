#include "connect/connectors/mysql/binlog/cell_reader.h"

#include <array>
#include <bit>
#include <cstdlib>

#include "connect/connectors/mysql/binlog/decimal.h"

namespace highwater::connect::mysql_binlog {
namespace {

constexpr std::uint64_t million = 1'000'000;
constexpr std::uint64_t max_hours = 838;
// By the digits after the point.
constexpr std::array<std::uint64_t, 7> digit_microseconds{million, 100'000, 10'000, 1000, 100, 10, 1};

Integer read_integer(Cursor& in, std::size_t size) {
  const std::uint64_t number = in.little(size);
  const std::size_t unused = 64 - 8 * size;
  return {static_cast<std::int64_t>(number << unused) >> unused, number};
}

Cell read_decimal(Cursor& in, const ColumnFormat& column) {
  const Decimal decimal{in.take(decimal_bytes(column.length, column.scale)), static_cast<std::uint8_t>(column.length),
                        column.scale};
  if (!in.failed() && !has_valid_digits(decimal)) in.fail();
  return decimal;
}

Date checked_date(Cursor& in, std::uint64_t year, std::uint64_t month, std::uint64_t day) {
  if (year > 9999 || month > 12 || day > 31) in.fail();
  return {static_cast<std::uint16_t>(year), static_cast<std::uint8_t>(month), static_cast<std::uint8_t>(day)};
}

struct Clock {
  std::uint64_t hours, minutes, seconds, microseconds;
};

std::int64_t checked_time(Cursor& in, const Clock& clock, std::uint64_t last_hour) {
  if (clock.hours > last_hour || clock.minutes > 59 || clock.seconds > 59 || clock.microseconds >= million) {
    in.fail();
    return 0;
  }
  return static_cast<std::int64_t>((clock.hours * 3600 + clock.minutes * 60 + clock.seconds) * million +
                                   clock.microseconds);
}

// HHMMSS
Clock decimal_clock(std::uint64_t digits) { return {digits / 10'000, digits / 100 % 100, digits % 100, 0}; }

// Since MySQL 5.6, a fraction has one byte for two digits.
std::size_t fraction_bytes(unsigned scale) { return (scale + 1) / 2; }
std::uint64_t fraction_unit(unsigned scale) { return digit_microseconds[2 * fraction_bytes(scale)]; }
std::uint64_t read_fraction(Cursor& in, unsigned scale) { return in.big(fraction_bytes(scale)) * fraction_unit(scale); }

Timestamp checked_timestamp(Cursor& in, std::uint64_t seconds, std::uint64_t microseconds) {
  if (microseconds >= million) in.fail();
  return {static_cast<std::int64_t>(seconds * million + microseconds)};
}

Time read_time(Cursor& in, unsigned scale) {
  const std::size_t fraction_bits = 8 * fraction_bytes(scale);
  const std::int64_t value =
      static_cast<std::int64_t>(in.big(3 + fraction_bytes(scale))) - (std::int64_t{0x800000} << fraction_bits);
  const auto magnitude = static_cast<std::uint64_t>(std::abs(value));
  const std::uint64_t fraction = magnitude & ((std::uint64_t{1} << fraction_bits) - 1);
  const Time time = unpack_time(in, magnitude >> fraction_bits, fraction * fraction_unit(scale));
  return {value < 0 ? -time.microseconds : time.microseconds};
}

DateTime read_datetime(Cursor& in, unsigned scale) {
  const std::uint64_t packed = in.big(5) ^ std::uint64_t{1} << 39U;
  return unpack_datetime(in, packed, read_fraction(in, scale));
}

// Without a fraction, the old types are those of MySQL 5.5. With one, they are those of MariaDB 5.3.
Timestamp read_old_timestamp(Cursor& in, unsigned scale) {
  const std::uint64_t seconds = scale == 0 ? in.little(4) : in.big(4);
  return checked_timestamp(in, seconds, in.big(fraction_bytes(scale)) * digit_microseconds[scale]);
}

Time read_old_time(Cursor& in, unsigned scale) {
  if (scale == 0) {
    const std::int64_t value = read_integer(in, 3).as_signed;
    const std::int64_t time = checked_time(in, decimal_clock(static_cast<std::uint64_t>(std::abs(value))), max_hours);
    return {value < 0 ? -time : time};
  }
  constexpr std::array<std::size_t, 7> sizes{3, 4, 4, 5, 5, 5, 6};
  constexpr std::uint64_t zero = (max_hours + 1) * 3600 * million;
  const std::uint64_t value = in.big(sizes[scale]) * digit_microseconds[scale];
  if (value == 0 || value >= 2 * zero) in.fail();
  return {static_cast<std::int64_t>(value - zero)};
}

DateTime read_old_datetime(Cursor& in, unsigned scale) {
  if (scale == 0) {
    const std::uint64_t digits = in.little(8);
    const std::uint64_t date = digits / million;
    return {checked_date(in, date / 10'000, date / 100 % 100, date % 100),
            checked_time(in, decimal_clock(digits % million), 23)};
  }
  constexpr std::array<std::size_t, 7> sizes{5, 6, 6, 7, 7, 7, 8};
  constexpr std::uint64_t day = 86'400 * million;
  const std::uint64_t value = in.big(sizes[scale]) * digit_microseconds[scale];
  const std::uint64_t days = value / day;
  return {checked_date(in, days / 32 / 13, days / 32 % 13, days % 32), static_cast<std::int64_t>(value % day)};
}

}  // namespace

Time unpack_time(Cursor& in, std::uint64_t packed, std::uint64_t microseconds) {
  return {checked_time(in, {packed >> 12U, packed >> 6U & 63U, packed & 63U, microseconds}, max_hours)};
}

DateTime unpack_datetime(Cursor& in, std::uint64_t packed, std::uint64_t microseconds) {
  const std::uint64_t months = packed >> 22U;
  return {checked_date(in, months / 13, months % 13, packed >> 17U & 31U),
          checked_time(in, {packed >> 12U & 31U, packed >> 6U & 63U, packed & 63U, microseconds}, 23)};
}

Cell read_cell(Cursor& in, const ColumnFormat& column) {
  using enum ColumnType;
  const auto sized = [&] { return in.take(in.little(column.length)); };
  switch (column.type) {
    case tiny:
      return read_integer(in, 1);
    case small:
      return read_integer(in, 2);
    case medium:
      return read_integer(in, 3);
    case integer:
      return read_integer(in, 4);
    case big:
      return read_integer(in, 8);
    case float32:
      return std::bit_cast<float>(in.u32());
    case float64:
      return std::bit_cast<double>(in.little(8));
    case decimal:
      return read_decimal(in, column);
    case null:
      return Null{};
    case year: {
      const unsigned years = in.u8();
      return Year{static_cast<std::uint16_t>(years == 0 ? 0 : 1900 + years)};
    }
    case date: {
      const std::uint64_t packed = in.little(3);
      return checked_date(in, packed >> 9U, packed >> 5U & 15U, packed & 31U);
    }
    case timestamp: {
      const std::uint64_t seconds = in.big(4);
      return checked_timestamp(in, seconds, read_fraction(in, column.scale));
    }
    case datetime:
      return read_datetime(in, column.scale);
    case time:
      return read_time(in, column.scale);
    case old_timestamp:
      return read_old_timestamp(in, column.scale);
    case old_datetime:
      return read_old_datetime(in, column.scale);
    case old_time:
      return read_old_time(in, column.scale);
    case bit:
      return Bits{in.big(bitmap_bytes(column.length))};
    case enumeration:
      return EnumIndex{static_cast<std::uint16_t>(in.little(column.length))};
    case set:
      return SetMembers{in.little(column.length)};
    case string:
    case varchar:
    case compressed_varchar:
      return String{in.take(in.little(column.length > 255 ? 2 : 1))};
    case blob:
    case compressed_blob:
      return String{sized()};
    case json:
      return BinaryJson{sized()};
    case geometry:
      return Geometry{sized()};
    case vector:
      return Vector{sized()};
  }
  in.fail();
  return Absent{};
}

}  // namespace highwater::connect::mysql_binlog
