// The size and validity of a packed decimal: groups of nine digits in four bytes, outward from the point. Source:
// decimal2bin() in the servers' decimal.c.
#pragma once

#include <cstddef>

#include "connect/connectors/mysql/binlog/cell.h"

namespace highwater::connect::mysql_binlog {

inline bool is_decimal_type(unsigned precision, unsigned scale) {
  constexpr unsigned max_digits = 81;  // of a value in JSON; a column has up to 65
  return precision >= 1 && precision <= max_digits && scale <= precision;
}

std::size_t decimal_bytes(unsigned precision, unsigned scale);
bool has_valid_digits(const Decimal& decimal);

}  // namespace highwater::connect::mysql_binlog
