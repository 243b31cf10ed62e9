// A number is an INTERVAL if it is written with one, or has the database type of one.
#include <algorithm>

#include "serde/datetime/calendar.h"
#include "sql/expression/operators.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

using datetime::floor_div;
using datetime::floor_mod;
using datetime::ms_per_day;

bool is_interval(const Expr& expr) {
  if (expr.kind != ExprKind::sign && expr.kind != ExprKind::arithmetic) return expr.kind == ExprKind::interval_literal;
  return std::ranges::any_of(expr.args, [](const ExprPtr& operand) { return is_interval(*operand); });
}

// From January 31, a month leads to the end of February.
std::optional<std::int64_t> add_months(std::int64_t time, std::int64_t months) {
  const datetime::CivilDate date = datetime::civil_from_days(floor_div(time, ms_per_day));
  const std::int64_t month = (date.year * 12) + date.month - 1 + months;
  const auto first_day = [](std::int64_t number) {
    return datetime::days_from_civil({floor_div(number, 12), floor_mod(number, 12) + 1, 1});
  };
  const std::int64_t days = std::min(first_day(month) + date.day, first_day(month + 1)) - 1;
  std::int64_t result = 0;
  if (__builtin_mul_overflow(days, ms_per_day, &result) ||
      __builtin_add_overflow(result, floor_mod(time, ms_per_day), &result))
    return std::nullopt;
  return result;
}

std::optional<std::int64_t> add_milliseconds(std::int64_t time, std::int64_t length, bool subtracts) {
  const bool overflows =
      subtracts ? __builtin_sub_overflow(time, length, &time) : __builtin_add_overflow(time, length, &time);
  return overflows ? std::nullopt : std::optional(time);
}

NodePtr shifted_time(TypeKind result, const NodePtr& time, const NodePtr& length, bool subtracts, bool has_months) {
  const std::int64_t unit = time->type().is(TypeKind::date) ? ms_per_day : 1;
  return make_node(result, [=](EvalFrame& frame) {
    const Value start = time->evaluate(frame);
    const Value count = length->evaluate(frame);
    if (start.is_null() || count.is_null()) return frame.null_operand();
    const auto end = has_months ? add_months(start.as_int() * unit, subtracts ? -count.as_int() : count.as_int())
                                : add_milliseconds(start.as_int() * unit, count.as_int(), subtracts);
    if (!end) return frame.fail("The time is out of range");
    if (result == TypeKind::time) return Value::time(floor_mod(*end, ms_per_day));
    return result == TypeKind::bigint ? Value::int64(*end) : Value::timestamp(*end);
  });
}

NodePtr day_arithmetic(TypeKind result, const NodePtr& left, const NodePtr& right, bool subtracts) {
  return make_node(result, [=](EvalFrame& frame) {
    const Value first = left->evaluate(frame);
    const Value second = right->evaluate(frame);
    if (first.is_null() || second.is_null()) return frame.null_operand();
    const std::int64_t days = first.as_int() + (subtracts ? -second.as_int() : second.as_int());
    if (days < INT32_MIN || days > INT32_MAX) return frame.fail("The date is out of range");
    return result == TypeKind::date ? Value::date(days) : Value::int32(static_cast<std::int32_t>(days));
  });
}

NodePtr time_difference(const NodePtr& left, const NodePtr& right) {
  if (left->type().is(TypeKind::date) && right->type().is(TypeKind::date))
    return day_arithmetic(TypeKind::integer, left, right, true);
  if (left->type().is(TypeKind::time) != right->type().is(TypeKind::time)) return nullptr;
  const NodePtr start =
      right->type().is(TypeKind::date) ? make_conversion(right, TypeKind::timestamp, Conversion::cast) : right;
  return shifted_time(TypeKind::bigint, left, start, true, false);
}

}  // namespace

SqlResult<void> check_interval_part(const Expr& call, const Nodes& operands) {
  const Type& type = operands[1]->type();
  const auto is_difference = [](const Expr& it) { return it.kind == ExprKind::arithmetic && it.text == "-"; };
  const bool is_epoch = is_literal(*call.args[0]) && upper_case(call.args[0]->text) == "EPOCH";
  if (!type.is_numeric() || (!type.is(TypeKind::integer) && (is_epoch || is_interval(*call.args[1]) ||
                                                             !find_all({call.args[1]}, is_difference).empty())))
    return {};
  return invalid("DATE_PART does not accept this " + type.text() +
                 ". It needs a time, or the difference of two TIMESTAMPs.");
}

const Expr* months_in(const Expr& expr) {
  if (expr.kind != ExprKind::arithmetic || (expr.text != "+" && expr.text != "-")) return nullptr;
  for (const ExprPtr& operand : expr.args)
    if (operand->kind == ExprKind::interval_literal && !fixed_interval(*operand)) return operand.get();
  return nullptr;
}

NodePtr bind_time_arithmetic(const Expr& expr, const NodePtr& left, const NodePtr& right) {
  const bool subtracts = expr.text == "-";
  if (!subtracts && expr.text != "+") return nullptr;
  if (subtracts && left->type().is_temporal() && right->type().is_temporal()) return time_difference(left, right);
  const bool is_reversed = !subtracts && right->type().is_temporal();
  const NodePtr& time = is_reversed ? right : left;
  const NodePtr& length = is_reversed ? left : right;
  if (time->type().is(TypeKind::date) && length->type().is(TypeKind::integer))
    return day_arithmetic(TypeKind::date, time, length, subtracts);
  const bool has_months = months_in(expr) != nullptr;
  const bool is_time_of_day = time->type().is(TypeKind::time);
  if (!time->type().is_temporal() || !length->type().is(TypeKind::bigint) || (has_months && is_time_of_day) ||
      !(is_duration(length->type()) || is_interval(*expr.args[is_reversed ? 0 : 1])))
    return nullptr;
  return shifted_time(is_time_of_day ? TypeKind::time : TypeKind::timestamp, time, length, subtracts, has_months);
}

NodePtr bind_postgres_time_arithmetic(const Expr& expr, const NodePtr& left, const NodePtr& right,
                                      const TimeZone& zone) {
  const std::size_t time_side = left->type().is_temporal() ? 0 : 1;
  const NodePtr& time = time_side == 0 ? left : right;
  const NodePtr node = bind_time_arithmetic(expr, left, right);
  if (node && node->type().is(TypeKind::bigint)) return retyped(node, {DatabaseType::Kind::duration});
  if (!node || !node->type().is(TypeKind::timestamp)) return node;
  const Type result = time->type().is(TypeKind::date) ? local_time_type() : time->type();
  const Expr& written = *expr.args[1 - time_side];
  const bool has_months = months_in(expr) != nullptr;
  if (!is_instant(result) || zone.id() == "UTC" || (!has_months && written.calendar_days == 0))
    return retyped(node, result.database_type());

  const bool subtracts = expr.text == "-";
  const std::int64_t of_days = written.calendar_days * ms_per_day;
  const auto length = [](std::int64_t count) { return make_constant(TypeKind::bigint, Value::int64(count)); };
  NodePtr moved = postgres_conversion(time, local_time_type(), zone);
  moved = shifted_time(TypeKind::timestamp, moved, has_months ? (time_side == 0 ? right : left) : length(of_days),
                       subtracts, has_months);
  moved = postgres_conversion(retyped(moved, {DatabaseType::Kind::local_time}), result, zone);
  const NodePtr rest = length(fixed_interval(written).value_or(0) - of_days);
  return retyped(shifted_time(TypeKind::timestamp, moved, rest, subtracts, false), result.database_type());
}

}  // namespace highwater::sql
