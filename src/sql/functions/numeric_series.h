// Exponentials and logarithms of a numeric, rounded to the scale that PostgreSQL 15 chooses, but to at most 38 places.
// Each returns nothing if the result is undefined or has more than 38 whole digits.
#pragma once

#include <highwater/serde/decimal.h>

#include <optional>

namespace highwater::sql {

std::optional<serde::Decimal> numeric_exponential(const serde::Decimal& number);
std::optional<serde::Decimal> numeric_logarithm(const serde::Decimal& number);
std::optional<serde::Decimal> numeric_logarithm(const serde::Decimal& base, const serde::Decimal& number);
// A negative base needs a whole exponent.
std::optional<serde::Decimal> numeric_power(const serde::Decimal& base, const serde::Decimal& exponent);

}  // namespace highwater::sql
