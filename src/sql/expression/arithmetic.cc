#include <algorithm>
#include <cmath>

#include "common/foundation/base/whole_number.h"
#include "sql/expression/operators.h"
#include "sql/functions/postgres_numbers.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

constexpr std::string_view division_by_zero = "Division by zero";

template <class Operation>
NodePtr binary_node(const Type& type, const NodePtr& left, const NodePtr& right, Operation operation) {
  return make_node(type, [=](EvalFrame& frame) {
    Value computed_left, computed_right;
    const Value& a = left->read(frame, computed_left);
    const Value& b = right->read(frame, computed_right);
    return a.is_null() || b.is_null() ? frame.null_operand() : operation(frame, a, b);
  });
}

// Wraps around, as in Java. A divisor is not 0.
std::uint64_t integer_operation(char op, std::int64_t left, std::int64_t right) {
  const auto a = static_cast<std::uint64_t>(left);
  const auto b = static_cast<std::uint64_t>(right);
  switch (op) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return right == -1 ? 0 - a : static_cast<std::uint64_t>(left / right);
    default:
      return right == -1 ? 0 : static_cast<std::uint64_t>(left % right);
  }
}

// A divisor is not 0.
Value checked_operation(char op, std::int64_t left, std::int64_t right, TypeKind kind, EvalFrame& frame) {
  const auto result = static_cast<std::int64_t>(integer_operation(op, left, right));
  std::int64_t unused = 0;
  const bool overflows = (op == '+' && __builtin_add_overflow(left, right, &unused)) ||
                         (op == '-' && __builtin_sub_overflow(left, right, &unused)) ||
                         (op == '*' && __builtin_mul_overflow(left, right, &unused)) ||
                         (op == '/' && left == INT64_MIN && right == -1);
  Value value = wrap_integer(kind, static_cast<std::uint64_t>(result));
  if (!overflows && value.as_int() == result) return value;
  return frame.fail("The result exceeds " + std::string(kind_name(kind)) + ". CAST an operand to a wider type");
}

double double_operation(char op, double a, double b) {
  switch (op) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    default:
      return std::fmod(a, b);
  }
}

std::optional<serde::Decimal> decimal_operation(char op, const serde::Decimal& a, const serde::Decimal& b, int scale) {
  switch (op) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a.divide(b, scale, serde::Rounding::half_up);
    default:
      return a.remainder(b);
  }
}

Type decimal_result_type(char op, const Type& a, const Type& b) {
  const int whole_a = a.precision() - a.scale();
  const int whole_b = b.precision() - b.scale();
  const int scale = op == '/' ? std::max(6, a.scale() + b.precision() + 1) : std::max(a.scale(), b.scale());
  switch (op) {
    case '*':
      return Type::decimal(a.precision() + b.precision() + 1, a.scale() + b.scale());
    case '/':
      return Type::decimal(whole_a + b.scale() + scale, scale);
    case '%':
      return Type::decimal(std::min(whole_a, whole_b) + scale, scale);
    default:
      return Type::decimal(std::max(whole_a, whole_b) + scale + 1, scale);
  }
}

NodePtr checked_float_node(char op, const NodePtr& left, const NodePtr& right) {
  const bool stays_real = is_real(left->type()) && is_real(right->type());
  const Type type = stays_real ? real_type() : TypeKind::float64;
  return binary_node(type, left, right, [op, stays_real](EvalFrame& frame, const Value& first, const Value& second) {
    const double a = first.as_double();
    const double b = second.as_double();
    if (b == 0 && (op == '/' || op == '%') && !std::isnan(a)) return frame.fail(division_by_zero);
    double result = double_operation(op, a, b);
    if (stays_real) result = double{static_cast<float>(result)};
    const bool vanishes = result == 0 && (op == '*' || op == '/') && a != 0 && b != 0;
    if ((vanishes || std::isinf(result)) && std::isfinite(a) && std::isfinite(b)) return frame.fail(float_out_of_range);
    return Value::float64(result);
  });
}

int whole_digits_of(const NodePtr& number) {
  if (number->constant() == nullptr || number->constant()->is_null())
    return number->type().precision() - number->type().scale();
  const serde::Decimal value = number->constant()->as_decimal();
  return std::max(value.precision() - value.scale(), 0);
}

// The type has room for the digits of the smallest quotient, so each value is rounded as in PostgreSQL.
NodePtr quotient_node(const NodePtr& left, const NodePtr& right) {
  constexpr int max_quotient_scale = 100;
  const Type& a = left->type();
  const Type& b = right->type();
  const int needed = 16 + 4 * ((a.scale() + 3) / 4 + (whole_digits_of(right) + 3) / 4);
  const int scale = std::max({std::min(needed, max_quotient_scale), a.scale(), b.scale()});
  const Type type = varying_decimal(a.precision() - a.scale() + b.scale(), scale);
  return binary_node(type, left, right, [scale](EvalFrame& frame, const Value& first, const Value& second) {
    const serde::Decimal dividend = first.as_decimal();
    const serde::Decimal divisor = second.as_decimal();
    const auto result =
        dividend.divide(divisor, std::min(quotient_scale(dividend, divisor), scale), serde::Rounding::half_up);
    return result ? Value::decimal(*result) : frame.fail(division_by_zero);
  });
}

// For +, -, * and %.
NodePtr varying_operation_node(char op, const NodePtr& left, const NodePtr& right) {
  const Type type =
      decimal_result_type(op, left->type(), right->type()).with_database_type({DatabaseType::Kind::varying_scale});
  return binary_node(type, left, right, [op](EvalFrame& frame, const Value& first, const Value& second) {
    const auto result = decimal_operation(op, first.as_decimal(), second.as_decimal(), 0);
    return result ? Value::decimal(*result) : frame.fail(division_by_zero);
  });
}

// An interval times a fraction, or divided by one. PostgreSQL rounds to microseconds, which are then cut off.
NodePtr scaled_duration_node(char op, const NodePtr& left, const NodePtr& right) {
  return binary_node(duration_type(), left, right, [op](EvalFrame& frame, const Value& a, const Value& b) {
    if (op == '/' && b.as_double() == 0) return frame.fail(division_by_zero);
    const double length = std::nearbyint(double_operation(op, a.as_double(), b.as_double()) * 1000) / 1000;
    return std::abs(length) < 0x1p63 ? Value::int64(static_cast<std::int64_t>(length)) : frame.fail(float_out_of_range);
  });
}

bool gives_duration(char op, const Type& left, const Type& right) {
  if (op == '+' || op == '-') return is_duration(left) && is_duration(right);
  return is_duration(left) != is_duration(right) && (op == '*' || (op == '/' && is_duration(left)));
}

}  // namespace

NodePtr number_literal(std::string_view text) {
  if (const auto number = whole_number<std::int32_t>(text))
    return make_constant(TypeKind::integer, Value::int32(*number));
  if (const auto number = whole_number<std::int64_t>(text))
    return make_constant(TypeKind::bigint, Value::int64(*number));
  auto number = serde::Decimal::parse(text);
  if (number && number->scale() < 0) number = number->with_scale(0);
  if (!number) return nullptr;
  return make_constant(Type::decimal(std::max(number->precision(), number->scale() + 1), number->scale()),
                       Value::decimal(*number));
}

SqlResult<NodePtr> bind_sign(char sign, const NodePtr& operand, Overflow overflow) {
  if (!operand->type().is_numeric()) return invalid("Unary + and - need a number, not " + operand->type().text() + ".");
  if (sign == '+') return operand;
  return make_node(operand->type(), [operand, overflow, kind = operand->type().kind()](EvalFrame& frame) {
    const Value value = operand->evaluate(frame);
    if (value.is_null()) return frame.null_operand();
    if (kind == TypeKind::decimal) return Value::decimal(-value.as_decimal());
    if (kind == TypeKind::float64) return Value::float64(-value.as_double());
    return overflow == Overflow::fail ? checked_operation('-', 0, value.as_int(), kind, frame)
                                      : wrap_integer(kind, integer_operation('-', 0, value.as_int()));
  });
}

SqlResult<NodePtr> bind_arithmetic(char op, const NodePtr& left, const NodePtr& right, Overflow overflow) {
  if (op == '+' && left->type().is(TypeKind::string) && right->type().is(TypeKind::string)) {
    return binary_node(TypeKind::string, left, right, [](EvalFrame& frame, const Value& a, const Value& b) {
      return frame.charge(Value::string(std::string(a.as_string()).append(b.as_string())));
    });
  }
  if (!left->type().is_numeric() || !right->type().is_numeric()) {
    return invalid("Cannot compute " + left->type().text() + " " + op + " " + right->type().text() + ".");
  }
  const TypeKind kind = std::max(left->type().kind(), right->type().kind());
  if (kind == TypeKind::float64) {
    HW_ASSIGN(const NodePtr first, left->constant() != nullptr ? coerce(left, kind) : left);
    HW_ASSIGN(const NodePtr second, right->constant() != nullptr ? coerce(right, kind) : right);
    return binary_node(kind, first, second, [op](EvalFrame&, const Value& a, const Value& b) {
      return Value::float64(double_operation(op, a.as_double(), b.as_double()));
    });
  }
  if (kind == TypeKind::decimal) {
    const Type type = decimal_result_type(op, left->type(), right->type());
    return binary_node(type, left, right, [op, scale = type.scale()](EvalFrame& frame, const Value& a, const Value& b) {
      auto result = decimal_operation(op, a.as_decimal(), b.as_decimal(), scale);
      if (result) result = result->with_scale(scale, serde::Rounding::half_up);
      return result ? Value::decimal(*result) : frame.fail(division_by_zero);
    });
  }
  return binary_node(kind, left, right, [op, kind, overflow](EvalFrame& frame, const Value& a, const Value& b) {
    if (b.as_int() == 0 && (op == '/' || op == '%')) return frame.fail(division_by_zero);
    if (overflow == Overflow::fail) return checked_operation(op, a.as_int(), b.as_int(), kind, frame);
    return wrap_integer(kind, integer_operation(op, a.as_int(), b.as_int()));
  });
}

SqlResult<NodePtr> bind_postgres_arithmetic(char op, const NodePtr& left, const NodePtr& right) {
  const Type& a = left->type();
  const Type& b = right->type();
  if (!a.is_numeric() || !b.is_numeric()) return bind_arithmetic(op, left, right, Overflow::fail);
  const TypeKind kind = std::max(a.kind(), b.kind());
  const bool is_length = gives_duration(op, a, b);
  if (is_length && kind != TypeKind::bigint) return scaled_duration_node(op, left, right);
  if (kind == TypeKind::float64) {
    HW_ASSIGN(const NodePtr first, left->constant() != nullptr ? coerce(left, kind) : left);
    HW_ASSIGN(const NodePtr second, right->constant() != nullptr ? coerce(right, kind) : right);
    return checked_float_node(op, first, second);
  }
  if (kind == TypeKind::decimal && op == '/') return quotient_node(left, right);
  if (has_varying_scale(a) || has_varying_scale(b)) return varying_operation_node(op, left, right);
  HW_ASSIGN(const NodePtr node, bind_arithmetic(op, left, right, Overflow::fail));
  return is_length ? retyped(node, {DatabaseType::Kind::duration}) : node;
}

}  // namespace highwater::sql
