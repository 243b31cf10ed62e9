#include "sql/expression/intervals.h"

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "serde/datetime/calendar.h"
#include "sql/expression/operand_groups.h"
#include "sql/expression/operators.h"
#include "sql/expression/postgres_operands.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

bool yields_interval(const NodePtr& node) { return is_interval_type(node->type()); }
bool yields_calendar_interval(const NodePtr& node) { return is_calendar_interval(node->type()); }

// A duration if one has the same parts, since that is cheaper to compute with and is stored as a BIGINT.
NodePtr interval_constant(const Interval& interval) {
  if (const std::optional<Value> length = as_duration(interval)) return make_constant(duration_type(), *length);
  return make_constant(calendar_interval_type(), calendar_interval(interval));
}

std::optional<Interval> constant_interval(const NodePtr& node) {
  return node->constant() != nullptr && !node->constant()->is_null() ? interval_of(*node->constant()) : std::nullopt;
}

std::string malformed_interval(std::string_view text) {
  return "Cannot convert '" + printable(text.substr(0, 80)) + "' to an INTERVAL such as '1 day 2 hours'";
}

NodePtr interval_length_node(const NodePtr& interval) {
  return map_values(interval, interval_length_type(),
                    [](EvalFrame&, const Value& value) { return Value::decimal(interval_length(value)); });
}

// Calls body(frame, interval, other value). A constant interval is taken apart only once.
template <class Body>
NodePtr with_interval_parts(const Type& type, const NodePtr& interval, const NodePtr& other, Body body) {
  return make_node(type, [=, constant = constant_interval(interval)](EvalFrame& frame) {
    Value computed, computed_other;
    const Value& value = interval->read(frame, computed);
    const Value& second = other->read(frame, computed_other);
    if (value.is_null() || second.is_null()) return frame.null_operand();
    const std::optional<Interval> parts = constant ? constant : interval_of(value);
    return parts ? body(frame, *parts, second) : frame.fail(interval_out_of_range);
  });
}

Value checked_interval(EvalFrame& frame, const std::optional<Interval>& interval) {
  return interval ? calendar_interval(*interval) : frame.fail(interval_out_of_range);
}

std::optional<Interval> interval_sum(const Interval& first, int sign, const Interval& second) {
  const __int128_t factor = sign;
  return Interval::of(first.months + (factor * second.months), first.days + (factor * second.days),
                      first.microseconds + (factor * second.microseconds));
}

NodePtr interval_sum_node(const NodePtr& left, int sign, const NodePtr& right) {
  return with_interval_parts(
      calendar_interval_type(), right, left, [sign](EvalFrame& frame, const Interval& second, const Value& value) {
        const std::optional<Interval> first = interval_of(value);
        return checked_interval(frame, first ? interval_sum(*first, sign, second) : std::nullopt);
      });
}

NodePtr scaled_interval_node(const NodePtr& interval, char op, const NodePtr& factor) {
  return with_interval_parts(calendar_interval_type(), interval, factor,
                             [op](EvalFrame& frame, const Interval& parts, const Value& number) {
                               if (op == '/' && number.as_double() == 0) return frame.fail("Division by zero");
                               return checked_interval(frame, scaled_interval(parts, op, number.as_double()));
                             });
}

Value time_of_day(Microseconds time, const Type& type) {
  return time_value(((time % us_per_day) + us_per_day) % us_per_day, type).value_or(Value());
}

// Whether its intervals are known to be whole milliseconds.
bool is_coarse_interval(const NodePtr& interval) {
  const std::optional<Interval> constant = constant_interval(interval);
  return constant ? constant->microseconds % 1000 == 0 : !yields_calendar_interval(interval);
}

NodePtr time_difference_node(const NodePtr& left, const NodePtr& right) {
  return make_node(calendar_interval_type(), [left, right](EvalFrame& frame) {
    const Value end = left->evaluate(frame);
    const Value start = right->evaluate(frame);
    if (end.is_null() || start.is_null()) return frame.null_operand();
    return checked_interval(frame, interval_of_length(time_of(end).total() - time_of(start).total()));
  });
}

NodePtr moved_time_node(const NodePtr& time, int sign, const NodePtr& interval, const TimeZone& session) {
  const TypeKind kind = time->type().kind();
  const TimeZone zone = is_instant(time->type()) ? session : TimeZone();
  const Type own = kind == TypeKind::date ? local_time_type() : time->type();
  const Type type = is_coarse_interval(interval) ? own : with_microseconds(own);
  return with_interval_parts(type, interval, time, [=](EvalFrame& frame, const Interval& parts, const Value& start) {
    if (kind == TypeKind::time)
      return time_of_day(time_of(start).total() + (sign * Microseconds{parts.microseconds}), type);
    const std::optional<Interval> step = interval_sum({}, sign, parts);
    const std::optional<Microseconds> end = step ? time_after(time_of(start), *step, zone) : std::nullopt;
    const std::optional<Value> value = end ? time_value(*end, type) : std::nullopt;
    return value ? *value : frame.fail("The time is out of range");
  });
}

// Null if PostgreSQL has no such operator on an interval.
NodePtr interval_arithmetic(char op, const NodePtr& left, const NodePtr& right, const TimeZone& zone) {
  const int sign = op == '-' ? -1 : 1;
  const bool is_reversed = (op == '+' && right->type().is_temporal()) || (op == '*' && yields_interval(right));
  const NodePtr& first = is_reversed ? right : left;
  const NodePtr& second = is_reversed ? left : right;
  if (op == '*' || op == '/') {
    const bool is_scaled = yields_interval(first) && second->type().is_numeric() && !yields_interval(second);
    return is_scaled ? scaled_interval_node(first, op, second) : nullptr;
  }
  if (op == '%' || !yields_interval(second)) return nullptr;
  if (first->type().is_temporal()) return moved_time_node(first, sign, second, zone);
  return yields_interval(first) ? interval_sum_node(first, sign, second) : nullptr;
}

// So `2 * INTERVAL '1 day'` has the type of `INTERVAL '2 days'`.
NodePtr folded_interval(const NodePtr& node, const Nodes& operands) {
  const auto varies = [](const NodePtr& it) { return it->constant() == nullptr; };
  if (!node || !yields_calendar_interval(node) || std::ranges::any_of(operands, varies)) return node;
  std::string error;
  EvalFrame frame{.error = error};
  const Value value = node->evaluate(frame);
  const std::optional<Interval> interval = value.is_null() ? std::nullopt : interval_of(value);
  return interval ? interval_constant(*interval) : node;
}

class IntervalAdapter {
 public:
  IntervalAdapter(const Expr& expr, Nodes& operands, const TimeZone& zone)
      : expr_(expr), operands_(operands), zone_(zone) {}

  SqlResult<void> adapt() {
    const OperandGroups groups = operand_groups(expr_, operands_.size());
    HW_TRY(unify(groups.compared, interval_length_node));
    HW_TRY(unify(groups.chosen, to_calendar_interval));
    if (!groups.compared.empty() || !groups.chosen.empty()) return {};
    if (expr_.kind == ExprKind::arithmetic) return adapt_arithmetic();
    if (expr_.kind == ExprKind::call) return adapt_call();
    // CAST(x AS STRING) is ksqlDB's, and gives the milliseconds.
    constexpr std::string_view taking_parts[] = {"INTERVAL", "TEXT", "VARCHAR", "TIME"};
    const bool takes_length = expr_.kind == ExprKind::cast && !is_planner_cast(expr_.type->name) &&
                              std::ranges::count(taking_parts, expr_.type->name) == 0;
    return takes_length ? use_milliseconds() : SqlResult<void>();
  }

 private:
  bool is_quoted(std::size_t index) const {
    return expr_.args[index]->kind == ExprKind::string_literal && operands_[index]->type().is(TypeKind::string);
  }

  SqlResult<void> read_quoted(std::size_t index) {
    if (index >= operands_.size() || !is_quoted(index)) return {};
    const Expr& literal = *expr_.args[index];
    const std::optional<Interval> interval = read_interval_text(literal.text);
    if (!interval) return invalid(malformed_interval(literal.text) + ".", literal.position);
    operands_[index] = interval_constant(*interval);
    return {};
  }

  SqlResult<void> unify(const OperandIndexes& group, NodePtr (*conversion)(const NodePtr&)) {
    const auto has = [&](bool (*test)(const NodePtr&)) {
      return std::ranges::any_of(group, [&](std::size_t index) { return test(operands_[index]); });
    };
    if (!has(yields_interval)) return {};
    for (const std::size_t index : group) HW_TRY(read_quoted(index));
    if (!has(yields_calendar_interval)) return {};
    for (const std::size_t index : group)
      if (yields_interval(operands_[index])) operands_[index] = conversion(operands_[index]);
    return {};
  }

  // For what is not PostgreSQL's, such as ROWTIME + INTERVAL '36 hours'.
  SqlResult<void> use_milliseconds() {
    for (NodePtr& operand : operands_) {
      if (yields_calendar_interval(operand) && constant_interval(operand).value_or(Interval()).months != 0)
        return invalid("An INTERVAL of months has no fixed length, so it cannot be used here.");
      operand = without_calendar(operand);
    }
    return {};
  }

  SqlResult<void> adapt_arithmetic() {
    const char op = expr_.text[0];
    for (const std::size_t index : {0U, 1U}) {
      const NodePtr& other = operands_[1 - index];
      if ((op == '+' && other->type().is_temporal()) || ((op == '+' || op == '-') && yields_interval(other)))
        HW_TRY(read_quoted(index));
    }
    if (std::ranges::none_of(operands_, yields_interval)) return {};
    for (const std::size_t index : {0U, 1U}) {
      if (operands_[index]->type().is(TypeKind::null))
        operands_[index] = make_constant(op == '+' || op == '-' ? duration_type() : Type(TypeKind::float64), {});
      if (const NodePtr number = is_quoted(index) ? number_literal(expr_.args[index]->text) : nullptr)
        operands_[index] = number;
    }
    return interval_arithmetic(op, operands_[0], operands_[1], zone_) ? SqlResult<void>() : use_milliseconds();
  }

  // PostgreSQL takes dates and quoted times for instants, unless a timestamp stands beside them.
  void adapt_age() {
    const auto has = [&](bool (*test)(const Type&)) { return std::ranges::any_of(operands_, test, &ExprNode::type); };
    const bool has_timestamp = has([](const Type& it) { return it.is(TypeKind::timestamp); });
    const Type common = has(is_instant) || !has_timestamp ? instant_type() : local_time_type();
    for (std::size_t i = 0; i < operands_.size(); ++i)
      if (const Type& type = operands_[i]->type();
          is_quoted(i) || type.is(TypeKind::date) || type.is(TypeKind::timestamp))
        operands_[i] = postgres_conversion(
            operands_[i], is_quoted(i) ? with_microseconds(common) : with_precision_of(common, type), zone_);
  }

  SqlResult<void> adapt_call() {
    const std::string& name = expr_.text;
    const bool is_series = name == "SERIES_ARRAY" && operands_.size() == 3 &&
                           (operands_[0]->type().is_temporal() || operands_[1]->type().is_temporal());
    if (is_series) HW_TRY(read_quoted(2));
    if (name == "DATE_BIN" || name.starts_with("JUSTIFY_")) HW_TRY(read_quoted(0));
    if (name == "AGE") adapt_age();
    if (name == "NULLIF" && operands_.size() == 2) return unify({0, 1}, to_calendar_interval);
    for (std::size_t i = 0; name == "MAKE_INTERVAL" && i < operands_.size(); ++i)
      if (const NodePtr number = is_quoted(i) ? number_literal(expr_.args[i]->text) : nullptr) operands_[i] = number;
    const bool takes_parts =
        is_series || name == "DATE_PART" || name == "DATE_TRUNC" || name == "TO_CHAR" || name.starts_with("JUSTIFY_");
    const bool takes_text = writes_as_text(name) || name.contains("JSON");
    if (!takes_parts && !takes_text) return name.starts_with("ARRAY_") ? SqlResult<void>() : use_milliseconds();
    for (NodePtr& operand : operands_)
      if (yields_interval(operand))
        operand = takes_parts ? to_calendar_interval(operand) : postgres_conversion(operand, TypeKind::string, zone_);
    return {};
  }

  const Expr& expr_;
  Nodes& operands_;
  const TimeZone& zone_;
};

}  // namespace

NodePtr read_interval_column(const NodePtr& column, const ExpressionRules& rules) {
  if (!rules.calendar_intervals && yields_calendar_interval(column)) return without_calendar(column);
  if (rules.calendar_intervals && !rules.has_millisecond_times && is_captured_duration(column->type()))
    return map_values(column, calendar_interval_type(), [](EvalFrame& frame, const Value& length) {
      return checked_interval(frame, interval_of_length(length.as_int()));
    });
  if (rules.calendar_intervals && is_interval_text(column->type())) return to_calendar_interval(column);
  if (rules.calendar_intervals && !rules.has_millisecond_times && has_interval_texts(column->type()))
    return convert_elements(column, to_calendar_interval(make_column_node(TypeKind::string, 0)));
  return rules.is_postgres ? in_one_interval_unit(column) : column;
}

NodePtr without_calendar(const NodePtr& node) {
  if (!yields_calendar_interval(node)) return node;
  return map_values(node, duration_type(), [](EvalFrame& frame, const Value& value) {
    const std::optional<std::int64_t> length = interval_length(value).to_int();
    return length ? Value::int64(*length) : frame.fail(interval_out_of_range);
  });
}

NodePtr to_calendar_interval(const NodePtr& node) {
  if (yields_calendar_interval(node)) return node;
  return map_values(node, calendar_interval_type(), [](EvalFrame& frame, const Value& value) {
    const std::optional<Interval> interval = interval_of(value);
    if (!interval && value.type() == serde::Type::string) return frame.fail(malformed_interval(value.as_string()));
    return checked_interval(frame, interval);
  });
}

SqlResult<void> adapt_interval_operands(const Expr& expr, Nodes& operands, const ExpressionRules& rules) {
  if (rules.calendar_intervals) return IntervalAdapter(expr, operands, rules.zone).adapt();
  const bool gives_interval =
      expr.kind == ExprKind::call &&
      (expr.text == "AGE" || expr.text == "MAKE_INTERVAL" || expr.text.starts_with("JUSTIFY_") ||
       (expr.text == "DATE_TRUNC" && std::ranges::any_of(operands, yields_interval)));
  if (gives_interval)
    return invalid(expr.text + " gives an interval only in PostgreSQL's dialect, as in a new materialized view.");
  if (expr.kind == ExprKind::cast && !expr.interval_text.empty())
    return invalid(
        "Here an interval must be written as in INTERVAL '1 hour 30 minutes', and must have either whole months or "
        "shorter units, but not both. Add two separate intervals instead.");
  return {};
}

void adapt_interval_arguments(std::string_view aggregate, Nodes& operands) {
  if (operands.empty() || !yields_interval(operands[0])) return;
  if (aggregate == "SUM" || aggregate == "AVG") operands[0] = to_calendar_interval(operands[0]);
  if (!yields_calendar_interval(operands[0])) return;
  // For DISTINCT.
  if (aggregate.starts_with("COUNT")) operands[0] = interval_length_node(operands[0]);
  if (aggregate == "PERCENTILE_CONT") operands[0] = without_calendar(operands[0]);
}

namespace {

// Null unless the operands are a date and a time of day, in this order.
NodePtr date_with_time(const NodePtr& date, const NodePtr& time) {
  if (!date->type().is(TypeKind::date) || !time->type().is(TypeKind::time)) return nullptr;
  const Type type = with_precision_of(local_time_type(), time->type());
  return make_node(type, [date, time, type](EvalFrame& frame) {
    const Value day = date->evaluate(frame);
    const Value clock = time->evaluate(frame);
    if (day.is_null() || clock.is_null()) return frame.null_operand();
    const std::optional<Value> sum = time_value(time_of(day).total() + time_of(clock).total(), type);
    return sum ? *sum : frame.fail("The time is out of range");
  });
}

}  // namespace

SqlResult<NodePtr> bind_interval_operator(const Expr& expr, const Nodes& operands, const ExpressionRules& rules) {
  if (!rules.calendar_intervals) return nullptr;
  if (expr.kind == ExprKind::interval_literal && !expr.interval_text.empty()) {
    if (const std::optional<Interval> interval = read_interval_text(expr.interval_text))
      return interval_constant(*interval);
    return invalid(malformed_interval(expr.interval_text) + ".");
  }
  if (expr.kind != ExprKind::arithmetic) return nullptr;
  if (expr.text == "+") {
    if (NodePtr sum = date_with_time(operands[0], operands[1])) return sum;
    if (NodePtr sum = date_with_time(operands[1], operands[0])) return sum;
  }
  const auto has = [&](bool (*test)(const Type&)) { return std::ranges::any_of(operands, test, &ExprNode::type); };
  const bool has_microseconds = has([](const Type& it) { return it.has_microseconds(); });
  if (has_microseconds && expr.text == "-" && operands[0]->type().is_temporal() &&
      operands[0]->type().kind() == operands[1]->type().kind())
    return folded_interval(time_difference_node(operands[0], operands[1]), operands);
  // Where all days have 24 hours, the milliseconds of a duration are simply added.
  if (has([](const Type& it) { return it.is_temporal(); }) && !has_microseconds && !has(is_calendar_interval) &&
      (!has(is_instant) || rules.zone.id() == "UTC") && months_in(expr) == nullptr)
    return nullptr;
  const NodePtr node = interval_arithmetic(expr.text[0], operands[0], operands[1], rules.zone);
  if (!node && has_microseconds)
    return invalid("Cannot compute " + operands[0]->type().text() + " " + expr.text + " " + operands[1]->type().text() +
                   ".");
  return folded_interval(node, operands);
}

NodePtr bind_interval_cast(std::string_view type, const NodePtr& operand) {
  const Type& from = operand->type();
  if (type == calendar_interval_cast) return to_calendar_interval(operand);
  if (type == interval_length_cast) return interval_length_node(operand);
  if (type == interval_text_cast) {
    const NodePtr value = from.is_nested() ? make_column_node(from.element(), 0) : operand;
    const NodePtr text = postgres_conversion(value, TypeKind::string, {});
    return retyped(from.is_nested() ? convert_elements(operand, text) : text, {DatabaseType::Kind::interval});
  }
  if (type == "TIME" && yields_interval(operand)) {
    const Type time = is_coarse_interval(operand) ? TypeKind::time : Type::in_microseconds(TypeKind::time);
    return map_values(operand, time, [time](EvalFrame& frame, const Value& value) {
      const std::optional<Interval> interval = interval_of(value);
      return interval ? time_of_day(interval->microseconds, time) : frame.fail(interval_out_of_range);
    });
  }
  if (type != "INTERVAL") return nullptr;
  if (from.is(TypeKind::time) && from.has_microseconds())
    return map_values(operand, calendar_interval_type(),
                      [](EvalFrame&, const Value& time) { return calendar_interval({.microseconds = time.as_int()}); });
  if (from.is(TypeKind::time))
    return map_values(operand, duration_type(),
                      [](EvalFrame&, const Value& time) { return Value::int64(time.as_int()); });
  if (from.is(TypeKind::string)) return folded_interval(to_calendar_interval(operand), {operand});
  return yields_calendar_interval(operand) ? operand : nullptr;
}

}  // namespace highwater::sql
