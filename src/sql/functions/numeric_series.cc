#include "sql/functions/numeric_series.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <numbers>

namespace highwater::sql {
namespace {

using serde::Decimal;

constexpr int max_series_scale = 38;
constexpr int guard_digits = 20;
constexpr double max_exponent = 100;  // e to this power has more than 38 digits

Decimal to_places(const Decimal& number, int scale) {
  return number.with_scale(scale, serde::Rounding::half_up).value_or(number);
}

Decimal divided(const Decimal& number, std::int64_t divisor, int scale) {
  return number.divide(Decimal(divisor), scale, serde::Rounding::half_up).value_or(number);
}

// The position of the first digit: 0 for 1 to 9, and -1 for 0.1 to 0.9.
int first_digit_of(const Decimal& number) { return number.precision() - number.scale() - 1; }

// A result has 16 significant digits, and at least the scale of its arguments.
int result_scale(int first_digit, int of_arguments) {
  return std::min(std::max({16 - first_digit, of_arguments, 0}), max_series_scale);
}

int first_digit_of_exponential(double exponent) {
  return static_cast<int>(std::clamp(exponent, -max_exponent, max_exponent) * std::numbers::log10e);
}

int first_digit_of_logarithm(const Decimal& number) {
  if (const Decimal rest = number - Decimal(1); rest.abs() <= Decimal(1, 1))
    return rest.sign() == 0 ? 0 : first_digit_of(rest);
  const int first = first_digit_of(number);
  const double estimate = std::log((number * Decimal(1, first)).to_double()) + (first * std::numbers::ln10);
  return static_cast<int>(std::log10(std::abs(estimate)));
}

// Taylor's series of a small fraction of the exponent, which is then squared.
std::optional<Decimal> exponential_series(const Decimal& exponent, int scale) {
  const double estimate = exponent.to_double();
  if (estimate > max_exponent) return std::nullopt;
  if (estimate < -max_exponent) return Decimal(0, scale);
  const int places = scale + std::max(first_digit_of_exponential(estimate), 0) + guard_digits;
  const int squarings = std::ilogb(std::max(std::abs(estimate), 1.0)) + 8;
  const Decimal small = divided(exponent, std::int64_t{1} << squarings, places);
  Decimal sum(1);
  Decimal term = small;
  for (std::int64_t n = 2; term.sign() != 0; ++n) {
    sum = sum + term;
    term = divided(term * small, n, places);
  }
  for (int i = 0; i < squarings; ++i) sum = to_places(sum * sum, places);
  return to_places(sum, scale);
}

// The number is positive. The series only corrects the estimate of a double, so each term adds 15 digits.
Decimal logarithm_series(const Decimal& number, int places) {
  if (const int first = first_digit_of(number); first < -1 || first > 1)
    return logarithm_series(number * Decimal(1, first), places) +
           (Decimal(first) * logarithm_series(Decimal(10), places));
  Decimal sum = Decimal::from_double(std::log(number.to_double())).value_or(Decimal());
  const Decimal rest = Decimal(1) - (number * exponential_series(-sum, places).value_or(Decimal()));
  Decimal power = to_places(rest, places);
  for (std::int64_t n = 1; power.sign() != 0; ++n) {
    sum = sum - divided(power, n, places);
    power = to_places(power * rest, places);
  }
  return sum;
}

}  // namespace

std::optional<Decimal> numeric_exponential(const Decimal& number) {
  return exponential_series(number, result_scale(first_digit_of_exponential(number.to_double()), number.scale()));
}

std::optional<Decimal> numeric_logarithm(const Decimal& number) {
  if (number.sign() <= 0) return std::nullopt;
  const int scale = result_scale(first_digit_of_logarithm(number), number.scale());
  return to_places(logarithm_series(number, scale + guard_digits), scale);
}

std::optional<Decimal> numeric_logarithm(const Decimal& base, const Decimal& number) {
  if (base.sign() <= 0 || number.sign() <= 0) return std::nullopt;
  const int of_base = first_digit_of_logarithm(base);
  const int scale = result_scale(first_digit_of_logarithm(number) - of_base, std::max(base.scale(), number.scale()));
  const int places = scale + guard_digits + (2 * std::abs(of_base));
  return logarithm_series(number, places).divide(logarithm_series(base, places), scale, serde::Rounding::half_up);
}

std::optional<Decimal> numeric_power(const Decimal& base, const Decimal& exponent) {
  if (base.sign() == 0) return exponent.sign() > 0 ? std::optional(Decimal(0, 16)) : std::nullopt;
  const int places = (2 * max_series_scale) + guard_digits + std::max(first_digit_of(exponent), 0);
  const Decimal product = logarithm_series(base.abs(), places) * exponent;
  const bool is_small_integer = exponent.with_scale(0) && exponent.abs() <= Decimal(INT32_MAX);
  const int scale = is_small_integer ? result_scale(0, base.scale())
                                     : result_scale(first_digit_of_exponential(product.to_double()),
                                                    std::max(base.scale(), exponent.scale()));
  const std::optional<Decimal> power = exponential_series(product, scale);
  const bool is_negative = base.sign() < 0 && exponent.remainder(Decimal(2)) != Decimal();
  return power && is_negative ? -*power : power;
}

}  // namespace highwater::sql
