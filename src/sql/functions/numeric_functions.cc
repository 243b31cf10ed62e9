#include <algorithm>
#include <array>
#include <cmath>
#include <numbers>
#include <random>

#include "sql/functions/scalar.h"
#include "sql/functions/standard_scalars.h"

namespace highwater::sql {
namespace {

using serde::Decimal;
using serde::Rounding;

constexpr double radians_per_degree = std::numbers::pi / 180;

// Extended precision rounds correctly almost always, so results do not depend on the version of the C library.
template <long double (*function)(long double)>
Value real_function(const Call& call) {
  return Value::float64(static_cast<double>(function(call.number(0))));
}

Value absolute_value(const Call& call) {
  if (call.match.result.is(TypeKind::float64)) return Value::float64(std::fabs(call.number(0)));
  if (call.match.result.is(TypeKind::decimal)) return Value::decimal(call[0].as_decimal().abs());
  const auto bits = static_cast<std::uint64_t>(call.integer(0));
  return wrap_integer(call.match.result.kind(), call.integer(0) < 0 ? 0 - bits : bits);
}

Value round_to_places(const Call& call, Rounding rounding) {
  const bool is_double = call.match.types[0].is(TypeKind::float64);
  auto number = is_double ? Decimal::from_double(call.number(0)) : call[0].as_decimal();
  if (!number) return call[0];
  const auto places = std::clamp<std::int64_t>(call.integer_or(1, 0), -max_decimal_precision - 1, number->scale());
  number = number->with_scale(static_cast<int>(places), rounding);
  if (number && is_double) return Value::float64(number->to_double());
  if (number) number = number->with_scale(call.match.result.scale());
  return number ? Value::decimal(*number) : call.too_large();
}

// Halves are rounded toward positive infinity.
Value round_half(const Call& call) {
  return round_to_places(call, call.number(0) < 0 ? Rounding::half_down : Rounding::half_up);
}
Value round_down(const Call& call) { return round_to_places(call, Rounding::down); }
Value whole_as_bigint(const Call& call) { return call[0]; }

Value round_double(const Call& call) {
  const double below = std::floor(call.number(0));
  return Value::int64(truncate_double(call.number(0) - below >= 0.5 ? below + 1 : below));
}

Value round_toward(const Call& call, Rounding rounding) {
  if (call.match.result.is(TypeKind::decimal)) return round_to_places(call, rounding);
  if (!call.match.result.is(TypeKind::float64)) return call[0];
  return Value::float64(rounding == Rounding::floor ? std::floor(call.number(0)) : std::ceil(call.number(0)));
}

SqlResult<void> drop_scale(SignatureMatch& match, std::span<const Argument> /*arguments*/) {
  match.result = Type::decimal(std::max(1, match.result.precision() - match.result.scale()), 0);
  return {};
}

Value logarithm_to_base(const Call& call) {
  const double base = call.number(0);
  return Value::float64(base <= 0 || base == 1 ? std::nan("") : std::log(call.number(1)) / std::log(base));
}

// C gives 1 where Java gives NaN.
Value power(const Call& call) {
  const bool is_undefined = std::fabs(call.number(0)) == 1 && !std::isfinite(call.number(1));
  return Value::float64(is_undefined ? std::nan("") : std::pow(call.number(0), call.number(1)));
}

Value random_double(const Call& /*call*/) {
  thread_local std::mt19937_64 generator{std::random_device()()};
  return Value::float64(static_cast<double>(generator() >> 11) * 0x1p-53);
}

Value geo_distance(const Call& call) {
  if (std::ranges::any_of(call.args.first(4), &Value::is_null)) return {};
  for (std::size_t i = 0; i < 4; ++i) {
    if (std::fabs(call.number(i)) > (i % 2 == 0 ? 90 : 180))
      return call.fail("A latitude or longitude is out of range");
  }
  const std::string unit = call.has(4) && !call[4].is_null() ? upper_case(call.text(4)) : "KM";
  const bool in_miles = unit == "MI" || unit == "MILE" || unit == "MILES";
  if (!in_miles && unit != "KM" && !unit.starts_with("KILOMET")) return call.fail("The unit must be KM or MILES");
  const auto haversine = [](double degrees) { return std::pow(std::sin(degrees * radians_per_degree / 2), 2); };
  const double across = haversine(call.number(3) - call.number(1)) * std::cos(call.number(0) * radians_per_degree) *
                        std::cos(call.number(2) * radians_per_degree);
  const double chord = std::min(haversine(call.number(2) - call.number(0)) + across, 1.0);
  return Value::float64(2 * std::asin(std::sqrt(chord)) * (in_miles ? 3959 : 6371));
}

constexpr auto numeric_table = std::to_array<ScalarFunction>({
    {"ABS(NUMBER) NUMBER", absolute_value},
    {"ACOS(DOUBLE) DOUBLE", real_function<::acosl>},
    {"ASIN(DOUBLE) DOUBLE", real_function<::asinl>},
    {"ATAN(DOUBLE) DOUBLE", real_function<::atanl>},
    {"ATAN2(DOUBLE, DOUBLE) DOUBLE",
     [](const Call& call) { return Value::float64(std::atan2(call.number(0), call.number(1))); }},
    {"CBRT(DOUBLE) DOUBLE", real_function<::cbrtl>},
    {"CEIL(NUMBER) NUMBER", [](const Call& call) { return round_toward(call, Rounding::ceiling); }},
    {"COS(DOUBLE) DOUBLE", real_function<::cosl>},
    {"COSH(DOUBLE) DOUBLE", [](const Call& call) { return Value::float64(std::cosh(call.number(0))); }},
    {"COT(DOUBLE) DOUBLE", [](const Call& call) { return Value::float64(1 / std::tan(call.number(0))); }},
    {"DEGREES(DOUBLE) DOUBLE",
     [](const Call& call) { return Value::float64(call.number(0) * (180 / std::numbers::pi)); }},
    {"EXP(DOUBLE) DOUBLE", real_function<::expl>},
    {"FLOOR(NUMBER) NUMBER", [](const Call& call) { return round_toward(call, Rounding::floor); }},
    {"GEO_DISTANCE(DOUBLE, DOUBLE, DOUBLE, DOUBLE, [STRING]) DOUBLE", geo_distance, Evaluation::takes_nulls},
    {"LN(DOUBLE) DOUBLE", real_function<::logl>},
    {"LOG(DOUBLE) DOUBLE", real_function<::logl>},
    {"LOG(DOUBLE, DOUBLE) DOUBLE", logarithm_to_base},
    {"PI() DOUBLE", [](const Call&) { return Value::float64(std::numbers::pi); }},
    {"POWER(DOUBLE, DOUBLE) DOUBLE", power},
    {"RADIANS(DOUBLE) DOUBLE", [](const Call& call) { return Value::float64(call.number(0) * radians_per_degree); }},
    {"RANDOM() DOUBLE", random_double, Evaluation::varying},
    {"ROUND(BIGINT) BIGINT", whole_as_bigint},
    {"ROUND(DECIMAL) DECIMAL", round_half, Evaluation::strict, drop_scale},
    {"ROUND(DOUBLE) BIGINT", round_double},
    {"ROUND(DECIMAL, INTEGER) DECIMAL", round_half},
    {"ROUND(DOUBLE, INTEGER) DOUBLE", round_half},
    {"SIGN(DOUBLE) INTEGER",
     [](const Call& call) { return Value::int32(int{call.number(0) > 0} - int{call.number(0) < 0}); }},
    {"SIN(DOUBLE) DOUBLE", real_function<::sinl>},
    {"SINH(DOUBLE) DOUBLE", [](const Call& call) { return Value::float64(std::sinh(call.number(0))); }},
    {"SQRT(DOUBLE) DOUBLE", [](const Call& call) { return Value::float64(std::sqrt(call.number(0))); }},
    {"TAN(DOUBLE) DOUBLE", real_function<::tanl>},
    {"TANH(DOUBLE) DOUBLE", [](const Call& call) { return Value::float64(std::tanh(call.number(0))); }},
    {"TRUNC(BIGINT) BIGINT", whole_as_bigint},
    {"TRUNC(DECIMAL) DECIMAL", round_down, Evaluation::strict, drop_scale},
    {"TRUNC(DOUBLE) BIGINT", [](const Call& call) { return Value::int64(truncate_double(call.number(0))); }},
    {"TRUNC(DECIMAL, INTEGER) DECIMAL", round_down},
    {"TRUNC(DOUBLE, INTEGER) DOUBLE", round_down},
});

Value modulo(const Call& call) {
  const TypeKind kind = call.match.result.kind();
  if (kind == TypeKind::decimal) {
    const auto rest = call[0].as_decimal().remainder(call[1].as_decimal());
    return rest ? Value::decimal(*rest) : call.fail("Division by zero");
  }
  if (call.number(1) == 0) return call.fail("Division by zero");
  if (kind == TypeKind::float64) return Value::float64(std::fmod(call.number(0), call.number(1)));
  return wrap_integer(kind, static_cast<std::uint64_t>(call.integer(1) == -1 ? 0 : call.integer(0) % call.integer(1)));
}

constexpr auto postgres_numeric_table = std::to_array<ScalarFunction>({
    {"CEILING(NUMBER) NUMBER", [](const Call& call) { return round_toward(call, Rounding::ceiling); }},
    {"LOG10(DOUBLE) DOUBLE", real_function<::log10l>},
    {"MOD(NUMBER, NUMBER) NUMBER", modulo},
    {"POW(DOUBLE, DOUBLE) DOUBLE", power},
});

}  // namespace

ScalarFunctions numeric_functions() { return numeric_table; }
ScalarFunctions postgres_numeric_functions() { return postgres_numeric_table; }

const ScalarFunction& standard_scalar(const ScalarFunction& function) {
  static constexpr ScalarFunction to_places{"ROUND(NUMBER, [INTEGER]) NUMBER",
                                            [](const Call& call) { return round_to_places(call, Rounding::half_up); }};
  static constexpr ScalarFunction to_whole{"ROUND(DOUBLE) BIGINT", [](const Call& call) {
                                             return Value::int64(truncate_double(std::round(call.number(0))));
                                           }};
  if (function.body == round_half) return to_places;
  return function.body == round_double ? to_whole : function;
}

}  // namespace highwater::sql
