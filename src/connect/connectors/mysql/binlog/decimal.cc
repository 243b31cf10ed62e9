#include "connect/connectors/mysql/binlog/decimal.h"

#include <array>
#include <cstdint>

namespace highwater::connect::mysql_binlog {
namespace {

constexpr unsigned group_digits = 9;
constexpr std::array<std::uint8_t, 10> group_bytes{0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
constexpr std::array<std::uint32_t, 10> group_limits{1,       10,        100,        1000,        10'000,
                                                     100'000, 1'000'000, 10'000'000, 100'000'000, 1'000'000'000};

bool is_negative(const Decimal& decimal) { return (static_cast<unsigned char>(decimal.packed[0]) & 0x80U) == 0; }

// Calls visit(value, digits), from the most significant group on.
template <class Visit>
void for_each_group(const Decimal& decimal, Visit visit) {
  const unsigned inverted = is_negative(decimal) ? 0xFF : 0;
  std::size_t at = 0;
  const auto read = [&](unsigned digits) {
    std::uint32_t value = 0;
    for (const std::size_t end = at + group_bytes[digits]; at < end; ++at)
      value = value << 8U | (static_cast<unsigned char>(decimal.packed[at]) ^ inverted ^ (at == 0 ? 0x80U : 0U));
    if (digits > 0) visit(value, digits);
  };
  const unsigned whole = decimal.precision - decimal.scale;
  read(whole % group_digits);
  for (unsigned groups = whole / group_digits + decimal.scale / group_digits; groups > 0; --groups) read(group_digits);
  read(decimal.scale % group_digits);
}

}  // namespace

std::size_t decimal_bytes(unsigned precision, unsigned scale) {
  const auto bytes = [](unsigned digits) { return digits / group_digits * 4 + group_bytes[digits % group_digits]; };
  return bytes(precision - scale) + bytes(scale);
}

bool has_valid_digits(const Decimal& decimal) {
  bool is_valid = true;
  for_each_group(decimal, [&](std::uint32_t value, unsigned digits) { is_valid &= value < group_limits[digits]; });
  return is_valid;
}

__int128 unscaled(const Decimal& decimal) {
  __int128 number = 0;
  for_each_group(decimal,
                 [&](std::uint32_t value, unsigned digits) { number = number * group_limits[digits] + value; });
  return is_negative(decimal) ? -number : number;
}

void append_text(std::string& out, const Decimal& decimal) {
  std::array<char, 256> buffer;
  std::size_t size = 0;
  for_each_group(decimal, [&](std::uint32_t value, unsigned digits) {
    for (std::size_t at = size + digits; at-- > size; value /= 10) buffer[at] = static_cast<char>('0' + value % 10);
    size += digits;
  });
  const std::string_view digits(buffer.data(), size);
  const std::size_t point = size - decimal.scale;
  const std::size_t first = digits.find_first_not_of('0');
  if (is_negative(decimal) && first != std::string_view::npos) out += '-';
  out += first < point ? digits.substr(first, point - first) : "0";
  if (decimal.scale == 0) return;
  out += '.';
  out += digits.substr(point);
}

}  // namespace highwater::connect::mysql_binlog
