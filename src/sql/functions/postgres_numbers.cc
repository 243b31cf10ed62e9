#include "sql/functions/postgres_numbers.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>

#include "serde/datetime/calendar.h"
#include "sql/functions/numeric_series.h"
#include "sql/functions/scalar.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

constexpr int numeric_digits = 16;

// PostgreSQL stores digits to the base 10,000. This is the position and the value of the first one.
struct LeadingGroup {
  int weight = 0;
  std::int64_t digits = 0;
};

LeadingGroup leading_group(const serde::Decimal& number) {
  if (number.sign() == 0) return {};
  const auto weight = static_cast<int>(datetime::floor_div(number.precision() - number.scale() - 1, 4));
  return {weight, (number.abs() * serde::Decimal(1, 4 * weight)).to_int().value_or(0)};
}

// -- Functions of double precision --

bool has_argument(const Call& call, bool (*test)(double)) {
  return std::ranges::any_of(call.args, [&](const Value& value) { return test(value.as_double()); });
}

// Java gives NaN or an infinity where PostgreSQL fails.
Value checked_float(const Call& call, long double exact) {
  const auto result = static_cast<double>(exact);
  if (has_argument(call, [](double it) { return std::isnan(it); })) return Value::float64(result);
  if (std::isnan(result)) return call.fail("The argument is out of range");
  if (std::isinf(result) && !has_argument(call, [](double it) { return std::isinf(it); }))
    return call.fail(float_out_of_range);
  return Value::float64(result);
}

template <long double (*function)(long double)>
Value checked_function(const Call& call) {
  return checked_float(call, function(call.number(0)));
}

Value checked_exponential(const Call& call) {
  const long double result = ::expl(call.number(0));
  if (static_cast<double>(result) == 0 && std::isfinite(call.number(0))) return call.fail(float_out_of_range);
  return checked_float(call, result);
}

Value checked_power(const Call& call) {
  const double base = call.number(0);
  const double exponent = call.number(1);
  if ((base == 0 && exponent < 0) || (base < 0 && !std::isnan(exponent) && std::floor(exponent) != exponent))
    return call.fail("The argument is out of range");
  const double result = std::pow(base, exponent);
  if (result == 0 && base != 0 && std::isfinite(base) && std::isfinite(exponent)) return call.fail(float_out_of_range);
  return checked_float(call, result);
}

Value sign_of_float(const Call& call) { return Value::float64(int{call.number(0) > 0} - int{call.number(0) < 0}); }

// -- Functions of numeric --

Value checked_absolute(const Call& call) {
  const TypeKind kind = call.match.result.kind();
  if (kind == TypeKind::float64) return Value::float64(std::fabs(call.number(0)));
  if (kind == TypeKind::decimal) return Value::decimal(call[0].as_decimal().abs());
  if (call.integer(0) == (kind == TypeKind::integer ? INT32_MIN : INT64_MIN)) return call.fail(float_out_of_range);
  return wrap_integer(kind, static_cast<std::uint64_t>(std::abs(call.integer(0))));
}

template <serde::Rounding rounding>
Value rounded_numeric(const Call& call) {
  const serde::Decimal number = call[0].as_decimal();
  const auto places = std::clamp<std::int64_t>(call.integer_or(1, 0), -max_decimal_precision - 1,
                                               std::max(call.match.types[0].scale(), call.match.result.scale()));
  const auto rounded = number.with_scale(static_cast<int>(places), rounding);
  return rounded ? Value::decimal(*rounded) : call.too_large();
}

// Rounding may add a digit.
SqlResult<void> scale_by_places(SignatureMatch& match, std::span<const Argument> arguments) {
  const Type& number = match.types[0];
  const int whole = std::min(number.precision() - number.scale() + 1, max_decimal_precision - number.scale());
  if (arguments.size() > 1 && arguments[1].constant == nullptr) {
    match.result = varying_decimal(whole, number.scale());
    return {};
  }
  const std::int64_t places = arguments.size() > 1 ? arguments[1].constant->as_int() : 0;
  const auto scale = static_cast<int>(std::clamp<std::int64_t>(places, 0, max_decimal_precision - whole));
  match.result = Type::decimal(std::max(whole + scale, 1), scale);
  return {};
}

SqlResult<void> gives_numeric(SignatureMatch& match, std::span<const Argument> arguments) {
  match.result = varying_decimal();
  return keep_argument_types(match, arguments);
}

SqlResult<void> gives_digit(SignatureMatch& match, std::span<const Argument> /*arguments*/) {
  match.result = Type::decimal(1, 0);
  return {};
}

Value root_of_numeric(const Call& call) {
  const serde::Decimal number = call[0].as_decimal();
  if (number.sign() < 0) return call.fail("The argument is out of range");
  const int whole_digits = (leading_group(number).weight + 1) * 2 - 1;
  return Value::decimal(decimal_root(number, std::max({numeric_digits - whole_digits, number.scale(), 0})));
}

// Without a point, the text means the same in any locale.
long double extended_float(const Value& number) {
  const serde::Decimal decimal = number.as_decimal();
  std::string digits = decimal.to_string();
  std::erase(digits, '.');
  return std::strtold(fmt::format("{}E{}", digits, -std::max(decimal.scale(), 0)).c_str(), nullptr);
}

// For the state of earlier releases. The extended precision of the C library has one or two digits more than these.
Value approximate_numeric(const Call& call, long double result) {
  if (!std::isfinite(result)) return call.fail("The argument is out of range");
  const auto number = serde::Decimal::parse(fmt::format("{:.17G}", result));
  return number ? Value::decimal(*number) : call.too_large();
}

Value exact_numeric(const Call& call, const std::optional<serde::Decimal>& result) {
  return result ? Value::decimal(*result) : call.fail("The argument is out of range");
}

Value exponential_of_numeric(const Call& call) {
  if (call.match.has_full_scales) return approximate_numeric(call, ::expl(extended_float(call[0])));
  return exact_numeric(call, numeric_exponential(call[0].as_decimal()));
}

Value natural_logarithm_of_numeric(const Call& call) {
  if (call.match.has_full_scales) return approximate_numeric(call, ::logl(extended_float(call[0])));
  return exact_numeric(call, numeric_logarithm(call[0].as_decimal()));
}

Value common_logarithm_of_numeric(const Call& call) {
  if (call.match.has_full_scales) return approximate_numeric(call, ::log10l(extended_float(call[0])));
  return exact_numeric(call, numeric_logarithm(serde::Decimal(10), call[0].as_decimal()));
}

// Exact, and then rounded as in PostgreSQL 15.
Value whole_power(const Call& call, const serde::Decimal& base, std::int64_t exponent) {
  const int scale = std::max(numeric_digits, base.scale());
  const serde::Decimal factor = base.without_trailing_zeros();
  serde::Decimal power(1);
  for (std::int64_t step = 0; step < std::abs(exponent); ++step) power = power * factor;
  const auto result = exponent < 0 ? serde::Decimal(1).divide(power, scale, serde::Rounding::half_up)
                                   : power.with_scale(scale, serde::Rounding::half_up);
  return exact_numeric(call, result);
}

Value power_of_numeric(const Call& call) {
  constexpr std::int64_t max_exact_digits = 900;
  const serde::Decimal base = call[0].as_decimal();
  const std::optional<serde::Decimal> whole = call[1].as_decimal().with_scale(0);
  if (!whole && base.sign() < 0) return call.fail("The argument is out of range");
  const std::int64_t most = max_exact_digits / std::max({base.precision(), base.scale(), 1});
  if (const auto exponent = whole ? whole->to_int() : std::nullopt; exponent && *exponent >= -most && *exponent <= most)
    return whole_power(call, base, *exponent);
  if (!call.match.has_full_scales) return exact_numeric(call, numeric_power(base, call[1].as_decimal()));
  return approximate_numeric(call, ::powl(extended_float(call[0]), extended_float(call[1])));
}

Value logarithm_of_numeric(const Call& call) {
  if (!call.match.has_full_scales)
    return exact_numeric(call, numeric_logarithm(call[0].as_decimal(), call[1].as_decimal()));
  const long double base = extended_float(call[0]);
  if (base <= 0) return call.fail("The argument is out of range");
  return approximate_numeric(call, ::logl(extended_float(call[1])) / ::logl(base));
}

constexpr ScalarFunction of_numeric(std::string_view signature, Value (*body)(const Call&)) {
  return {signature, body, Evaluation::strict, gives_numeric};
}

template <serde::Rounding rounding>
constexpr ScalarFunction rounding_function(std::string_view signature) {
  return {signature, rounded_numeric<rounding>, Evaluation::strict, scale_by_places};
}

// The whole part of `count * (value - from) / (to - from)`.
std::int64_t buckets_before(const Call& call, std::int64_t count) {
  if (serde::is_float(call[0].type())) {
    const double share =
        static_cast<double>(count) * (call.number(0) - call.number(1)) / (call.number(2) - call.number(1));
    return share < static_cast<double>(count) ? static_cast<std::int64_t>(share) : count - 1;
  }
  const serde::Decimal from = call[1].as_decimal();
  const auto share = (serde::Decimal(count) * (call[0].as_decimal() - from))
                         .divide(call[2].as_decimal() - from, 0, serde::Rounding::down);
  return share.value_or(serde::Decimal()).to_int().value_or(0);
}

Value bucket_of_width(const Call& call) {
  const auto is_less = [&](std::size_t first, std::size_t second) {
    return serde::is_float(call[0].type()) ? call.number(first) < call.number(second)
                                           : (call[first].as_decimal() - call[second].as_decimal()).sign() < 0;
  };
  const std::int64_t count = call.integer(3);
  const bool rises = is_less(1, 2);
  if (count <= 0 || count == INT32_MAX) return call.fail("The number of buckets is out of range");
  if (std::isnan(call.number(0)) || !std::isfinite(call.number(1)) || !std::isfinite(call.number(2)) ||
      (!rises && !is_less(2, 1)))
    return call.fail("The bounds must be finite and differ, and the value cannot be NaN");
  const auto precedes = [&](std::size_t bound) { return rises ? is_less(0, bound) : is_less(bound, 0); };
  if (precedes(1)) return Value::int32(0);
  return Value::int32(static_cast<std::int32_t>(1 + (precedes(2) ? buckets_before(call, count) : count)));
}

// An integer becomes a double precision, unless the function has only a form for numeric.
constexpr auto numeric_override_table = std::to_array<ScalarFunction>({
    {"ABS(NUMBER) NUMBER", checked_absolute},
    {"ACOS(DOUBLE) DOUBLE", checked_function<::acosl>},
    {"ASIN(DOUBLE) DOUBLE", checked_function<::asinl>},
    {"CBRT(DOUBLE) DOUBLE", [](const Call& call) { return Value::float64(std::cbrt(call.number(0))); }},
    rounding_function<serde::Rounding::ceiling>("CEIL(DECIMAL) DECIMAL"),
    {"CEIL(DOUBLE) DOUBLE", checked_function<::ceill>},
    rounding_function<serde::Rounding::ceiling>("CEILING(DECIMAL) DECIMAL"),
    {"CEILING(DOUBLE) DOUBLE", checked_function<::ceill>},
    {"COS(DOUBLE) DOUBLE", checked_function<::cosl>},
    {"COT(DOUBLE) DOUBLE",
     [](const Call& call) {
       return std::isinf(call.number(0)) ? call.fail("The argument is out of range")
                                         : Value::float64(1 / std::tan(call.number(0)));
     }},
    {"DEGREES(DOUBLE) DOUBLE", [](const Call& call) { return checked_float(call, call.number(0) / (M_PI / 180)); }},
    of_numeric("EXP(DECIMAL) DECIMAL", exponential_of_numeric),
    {"EXP(DOUBLE) DOUBLE", checked_exponential},
    rounding_function<serde::Rounding::floor>("FLOOR(DECIMAL) DECIMAL"),
    {"FLOOR(DOUBLE) DOUBLE", checked_function<::floorl>},
    of_numeric("LN(DECIMAL) DECIMAL", natural_logarithm_of_numeric),
    {"LN(DOUBLE) DOUBLE", checked_function<::logl>},
    of_numeric("LOG(DECIMAL) DECIMAL", common_logarithm_of_numeric),
    {"LOG(DOUBLE) DOUBLE", checked_function<::log10l>},
    of_numeric("LOG(BIGINT, BIGINT) DECIMAL", logarithm_of_numeric),
    of_numeric("LOG(BIGINT, DECIMAL) DECIMAL", logarithm_of_numeric),
    of_numeric("LOG(DECIMAL, BIGINT) DECIMAL", logarithm_of_numeric),
    of_numeric("LOG(DECIMAL, DECIMAL) DECIMAL", logarithm_of_numeric),
    of_numeric("LOG10(DECIMAL) DECIMAL", common_logarithm_of_numeric),
    {"LOG10(DOUBLE) DOUBLE", checked_function<::log10l>},
    of_numeric("POW(BIGINT, DECIMAL) DECIMAL", power_of_numeric),
    of_numeric("POW(DECIMAL, BIGINT) DECIMAL", power_of_numeric),
    of_numeric("POW(DECIMAL, DECIMAL) DECIMAL", power_of_numeric),
    {"POW(DOUBLE, DOUBLE) DOUBLE", checked_power},
    of_numeric("POWER(BIGINT, DECIMAL) DECIMAL", power_of_numeric),
    of_numeric("POWER(DECIMAL, BIGINT) DECIMAL", power_of_numeric),
    of_numeric("POWER(DECIMAL, DECIMAL) DECIMAL", power_of_numeric),
    {"POWER(DOUBLE, DOUBLE) DOUBLE", checked_power},
    rounding_function<serde::Rounding::half_up>("ROUND(DECIMAL, [INTEGER]) DECIMAL"),
    rounding_function<serde::Rounding::half_up>("ROUND(BIGINT, INTEGER) DECIMAL"),
    {"ROUND(DOUBLE) DOUBLE", checked_function<::nearbyintl>},
    {"SIGN(DECIMAL) DECIMAL",
     [](const Call& call) { return Value::decimal(serde::Decimal(call[0].as_decimal().sign())); }, Evaluation::strict,
     gives_digit},
    {"SIGN(DOUBLE) DOUBLE", sign_of_float},
    {"SIN(DOUBLE) DOUBLE", checked_function<::sinl>},
    of_numeric("SQRT(DECIMAL) DECIMAL", root_of_numeric),
    {"SQRT(DOUBLE) DOUBLE", [](const Call& call) { return checked_float(call, std::sqrt(call.number(0))); }},
    {"TAN(DOUBLE) DOUBLE", checked_function<::tanl>},
    rounding_function<serde::Rounding::down>("TRUNC(DECIMAL, [INTEGER]) DECIMAL"),
    rounding_function<serde::Rounding::down>("TRUNC(BIGINT, INTEGER) DECIMAL"),
    {"TRUNC(DOUBLE) DOUBLE", checked_function<::truncl>},
    {"WIDTH_BUCKET(NUMBER, NUMBER, NUMBER, INTEGER) INTEGER", bucket_of_width},
});

}  // namespace

int quotient_scale(const serde::Decimal& dividend, const serde::Decimal& divisor) {
  const LeadingGroup above = leading_group(dividend);
  const LeadingGroup below = leading_group(divisor);
  const int weight = above.weight - below.weight - (above.digits <= below.digits ? 1 : 0);
  return std::max({numeric_digits - 4 * weight, dividend.scale(), divisor.scale(), 0});
}

// Newton's method doubles the digits of the estimate with each round.
serde::Decimal decimal_root(const serde::Decimal& number, int scale) {
  using serde::Decimal;
  using serde::Rounding;
  if (number.sign() == 0) return Decimal(0, scale);
  const auto half_exponent = static_cast<int>(datetime::floor_div(number.precision() - number.scale(), 2));
  const double mantissa = (number * Decimal(1, 2 * half_exponent)).to_double();
  Decimal root = Decimal::from_double(std::sqrt(mantissa)).value_or(Decimal(1)) * Decimal(1, -half_exponent);
  const int working_scale = std::max(scale, -half_exponent) + std::max(half_exponent, 0) + 10;
  for (int digits = 14; digits < working_scale + half_exponent; digits *= 2)
    root = (root + number.divide(root, working_scale, Rounding::half_up).value_or(root)) * Decimal(5, 1);
  return root.with_scale(scale, Rounding::half_up).value_or(root);
}

std::optional<serde::Decimal> decimal_of_float(double number, const Type& type) {
  if (!std::isfinite(number)) return std::nullopt;
  return serde::Decimal::parse(fmt::format("{:.{}G}", number, is_real(type) ? 6 : 15));
}

ScalarFunctions numeric_overrides() { return numeric_override_table; }

}  // namespace highwater::sql
