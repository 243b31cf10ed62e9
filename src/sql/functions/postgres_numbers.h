// The digits that PostgreSQL gives the results of its type numeric, and its checks of double precision.
#pragma once

#include <optional>
#include <string_view>

#include "sql/types/type.h"

namespace highwater::sql {

// It gives a quotient at least 16 significant digits, and no fewer after the point than an operand has.
int quotient_scale(const serde::Decimal& dividend, const serde::Decimal& divisor);
// The number is not negative.
serde::Decimal decimal_root(const serde::Decimal& number, int scale);
// With the 15 digits that a double is sure to have, or the 6 of a real. Nothing unless it is finite.
std::optional<serde::Decimal> decimal_of_float(double number, const Type& type);

inline constexpr std::string_view float_out_of_range = "The result is out of range";

}  // namespace highwater::sql
