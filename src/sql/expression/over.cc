#include "sql/expression/over.h"

#include <algorithm>

#include "sql/functions/standard_aggregates.h"
#include "sql/syntax/parser.h"
#include "sql/types/microseconds.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

using Kind = OverFunction::Kind;

constexpr std::int64_t max_neighbour_distance = 100'000;
constexpr Frame whole_partition{false, std::nullopt, std::nullopt};

SqlResult<OverFunction> bind_neighbour(const Expr& call, const Scope& scope) {
  if (call.args.empty() || call.args.size() > 3)
    return invalid("Write " + call.text + "(value, [distance], [default]).", call.position);
  std::int64_t distance = 1;
  if (call.args.size() > 1) {
    const SqlResult<Value> given = evaluate_as(*call.args[1], TypeKind::bigint);
    distance = given && !given->is_null() ? given->as_int() : -1;
    if (distance < 0 || distance > max_neighbour_distance)
      return invalid("The offset argument of " + call.text + " must be a constant from 0 to 100000.",
                     call.args[1]->position);
  }
  if (call.text == "LAG") distance = -distance;
  std::vector<ExprPtr> values{call.args[0]};
  if (call.args.size() == 3) values.push_back(call.args[2]);
  HW_ASSIGN(const BoundExpr either, bind_expression(*make_call("COALESCE", values, call.position), scope));
  HW_ASSIGN(const TypeName type, parse_type(either.type().text()));
  OverFunction function{Kind::neighbour, either.type(), {false, distance, distance}};
  for (const ExprPtr& value : values) {
    HW_ASSIGN(const BoundExpr plain, bind_expression(*value, scope));
    // A CAST would take an instant to the session's zone.
    if (is_calendar_interval(either.type()) || is_precise_time(either.type()) || either.type().has_microseconds()) {
      HW_ASSIGN(function.arguments.emplace_back(), bind_expression(*cast_to_time_type(value, either.type()), scope));
      continue;
    }
    if (plain.type().has_form_of(either.type())) {
      function.arguments.push_back(plain);
      continue;
    }
    const ExprPtr cast =
        has_varying_scale(either.type())
            ? cast_to_numeric(value, either.type())
            : make_expr({.kind = ExprKind::cast, .args = {value}, .type = std::make_shared<TypeName>(type)});
    HW_ASSIGN(function.arguments.emplace_back(), bind_expression(*cast, scope));
  }
  return function;
}

SqlResult<OverFunction> bind_ntile(const Expr& call, const Scope& scope) {
  const SqlResult<Value> count = call.args.size() == 1 ? evaluate_as(*call.args[0], TypeKind::integer) : invalid("");
  if (!count || (!count->is_null() && count->as_int() < 1))
    return unsupported("NTILE takes one argument, a constant number of groups that is at least 1.", call.position);
  const ExprPtr number =
      count->is_null() ? make_expr({}) : make_literal(ExprKind::integer_literal, std::to_string(count->as_int()));
  HW_ASSIGN(const BoundExpr groups, bind_expression(*number, scope));
  return OverFunction{Kind::ntile, TypeKind::integer, whole_partition, {groups}};
}

// The offsets of the result have the unit of the value that orders the rows.
SqlResult<Frame> bind_frame(const OverCall& over, const Scope& scope) {
  const auto& [is_range, start, end] = over.frame;
  const Position at = over.call->position;
  if (!is_range || (start.value_or(0) == 0 && end.value_or(0) == 0)) return over.frame;
  if (over.window.order_by.size() == 1) {
    HW_ASSIGN(const BoundExpr order, bind_expression(*over.window.order_by[0].expr, scope));
    const Type& type = order.type();
    const std::int64_t longest = std::max(std::abs(start.value_or(0)), std::abs(end.value_or(0)));
    if (is_instant(type) && scope.rules.zone.id() != "UTC" && longest >= us_per_day / 1000)
      return unsupported(
          "Days have no fixed length in this time zone, so RANGE cannot count them on a TIMESTAMPTZ. Order by the "
          "local time, as in ORDER BY t::timestamp.",
          at);
    const auto in_microseconds = [](std::int64_t offset) { return offset * 1000; };
    if (type.is(TypeKind::timestamp) && type.has_microseconds())
      return Frame{true, start.transform(in_microseconds), end.transform(in_microseconds)};
    if (type.is(TypeKind::integer) || type.is(TypeKind::bigint) || type.is(TypeKind::timestamp)) return over.frame;
  }
  return unsupported("RANGE with an offset needs ORDER BY with exactly one INTEGER, BIGINT or TIMESTAMP expression.",
                     at);
}

SqlResult<OverFunction> bind_framed(const OverCall& over, const Scope& scope) {
  Expr call = *over.call;
  if (call.text == "FIRST_VALUE" || call.text == "LAST_VALUE") {
    if (call.args.size() != 1) return invalid(call.text + " takes one argument.", call.position);
    call.text = call.text == "FIRST_VALUE" ? "EARLIEST_BY_OFFSET" : "LATEST_BY_OFFSET";
    call.args.push_back(make_expr({.kind = ExprKind::boolean_literal, .text = "false"}));
  }
  if (sorts_its_values(call.text))
    return unsupported(call.text + " is not supported with OVER. Use GROUP BY.", call.position);
  if (function_kind(call.text) != FunctionKind::aggregate) {
    return unsupported(
        call.text +
            " is not supported with OVER. Use an aggregate, ROW_NUMBER, RANK, DENSE_RANK, PERCENT_RANK, CUME_DIST, "
            "NTILE, LAG, LEAD, FIRST_VALUE or LAST_VALUE.",
        call.position);
  }
  if (call.args.empty() && call.text != "COUNT") return invalid(call.text + " needs an argument here.", call.position);
  HW_ASSIGN(const Frame frame, bind_frame(over, scope));
  HW_ASSIGN(BoundAggregate bound, bind_aggregate(call, scope));
  if (over.frame.start) bound.retract_exactly(call.text);
  const Type& type = bound.function->type();
  const bool can_remove = bound.function->can_undo() && !type.is_nested();
  const bool is_extreme = call.text == "MIN" || call.text == "MAX";
  // Each row would otherwise add up the rest of its partition.
  if (frame.start && !frame.end && !can_remove && !is_extreme)
    return unsupported(
        "For this function, a frame that ends at UNBOUNDED FOLLOWING must start at UNBOUNDED PRECEDING. Reverse the "
        "ORDER BY direction and the frame instead.",
        call.position);
  return OverFunction{.type = type,
                      .frame = frame,
                      .arguments = bound.arguments,
                      .aggregate = bound.function,
                      .can_remove = can_remove,
                      .is_extreme = is_extreme};
}

// The first row that is at least this far from rows[index], or with `is_past`, further.
std::size_t frame_edge(std::span<const OverRow> rows, std::size_t index, const Frame& frame, std::int64_t distance,
                       bool is_past) {
  const std::int64_t step = is_past ? 1 : 0;
  if (!frame.is_range)
    return static_cast<std::size_t>(
        std::clamp<std::int64_t>(static_cast<std::int64_t>(index) + distance + step, 0, std::ssize(rows)));
  const OverRow& own = rows[index];
  const auto is_before = [&](const OverRow& row) {
    return distance == 0 ? row.peer_group < own.peer_group + step : row.position < own.position + distance + step;
  };
  return static_cast<std::size_t>(std::ranges::partition_point(rows, is_before) - rows.begin());
}

class FunctionEvaluator {
 public:
  FunctionEvaluator(const OverFunction& function, std::size_t slot, std::span<OverRow> rows)
      : function_(function), slot_(slot), rows_(rows) {}

  Result<void> evaluate(std::size_t first, std::size_t end) {
    if (!function_.frame.start && !function_.is_fraction()) HW_TRY(accumulate(first));
    // Frames that reach the last row only grow in this direction.
    const bool goes_backward = function_.is_extreme && !function_.frame.end;
    for (std::size_t done = 0; done < end - first; ++done) {
      const std::size_t i = goes_backward ? end - 1 - done : first + done;
      HW_ASSIGN(rows_[i].results[slot_], result_of(i));
    }
    return {};
  }

 private:
  Result<void> accumulate(std::size_t first) {
    Value state = function_.is_rank() ? Value() : function_.aggregate->initial();
    if (first > 0) state = rows_[first - 1].running[slot_];
    for (std::size_t i = first; i < rows_.size(); ++i) {
      if (function_.is_rank()) {
        state = next_rank_state(state, rows_[i].peer_group <=> rows_[i > 0 ? i - 1 : 0].peer_group);
      } else {
        HW_TRY(function_.aggregate->add(state, rows_[i].arguments[slot_]));
      }
      rows_[i].running[slot_] = state;
    }
    return {};
  }

  Value fraction_of(std::size_t index) const {
    const std::size_t count = rows_.size();
    const auto share = [&](bool with_peers, std::size_t total) {
      const std::size_t rows = frame_edge(rows_, index, {}, 0, with_peers);
      return Value::float64(total == 0 ? 0 : static_cast<double>(rows) / static_cast<double>(total));
    };
    if (function_.kind == Kind::percent_rank) return share(false, count - 1);
    if (function_.kind == Kind::cume_dist) return share(true, count);
    if (rows_[index].arguments[slot_][0].is_null()) return {};
    // The first groups get the rows that are left over, one each.
    const auto groups = static_cast<std::size_t>(rows_[index].arguments[slot_][0].as_int());
    const std::size_t size = count / groups;
    const std::size_t larger = count % groups;
    const std::size_t group = index < larger * (size + 1) ? index / (size + 1) : (index - larger) / size;
    return Value::int32(static_cast<std::int32_t>(group + 1));
  }

  Result<Value> result_of(std::size_t index) {
    if (function_.is_fraction()) return fraction_of(index);
    if (function_.is_rank()) return rank_result(function_.kind, rows_[index].running[slot_]);
    const Frame& frame = function_.frame;
    const std::size_t end = frame.end ? frame_edge(rows_, index, frame, *frame.end, true) : rows_.size();
    const Aggregate* aggregate = function_.aggregate.get();
    if (!frame.start) return aggregate->result(end > 0 ? rows_[end - 1].running[slot_] : aggregate->initial());
    const std::size_t start = frame_edge(rows_, index, frame, *frame.start, false);
    if (aggregate == nullptr) {
      const std::vector<Value>& own = rows_[index].arguments[slot_];
      if (start < end) return rows_[start].arguments[slot_][0];
      return own.size() > 1 ? own[1] : Value();
    }
    HW_TRY(slide(start, end));
    return aggregate->result(state_);
  }

  Result<void> slide(std::size_t start, std::size_t end) {
    if (start >= end_ || (start > start_ && !function_.can_remove)) {
      state_ = function_.aggregate->initial();
      start_ = end_ = start;
    }
    for (; start_ > start; --start_) HW_TRY(function_.aggregate->add(state_, rows_[start_ - 1].arguments[slot_]));
    for (; start_ < start; ++start_) HW_TRY(function_.aggregate->undo(state_, rows_[start_].arguments[slot_]));
    for (; end_ < end; ++end_) HW_TRY(function_.aggregate->add(state_, rows_[end_].arguments[slot_]));
    return {};
  }

  const OverFunction& function_;
  std::size_t slot_;
  std::span<OverRow> rows_;
  Value state_;  // of the rows from start_ up to end_
  std::size_t start_ = 0;
  std::size_t end_ = 0;
};

}  // namespace

SqlResult<OverFunction> bind_over(const Expr& expr, const Scope& scope) {
  const OverCall over = split_over(expr);
  const Expr& call = *over.call;
  if (call.text == "LAG" || call.text == "LEAD") return bind_neighbour(call, scope);
  if (call.text == "NTILE") return bind_ntile(call, scope);
  for (const auto& [name, kind] : {std::pair{"ROW_NUMBER", Kind::row_number},
                                   {"RANK", Kind::rank},
                                   {"DENSE_RANK", Kind::dense_rank},
                                   {"PERCENT_RANK", Kind::percent_rank},
                                   {"CUME_DIST", Kind::cume_dist}}) {
    if (call.text != name) continue;
    if (!call.args.empty()) return invalid(call.text + " takes no argument.", call.position);
    if (kind < Kind::row_number) return OverFunction{kind, TypeKind::float64, whole_partition};
    return OverFunction{kind, TypeKind::bigint, {.is_range = false}};
  }
  return bind_framed(over, scope);
}

RangePosition range_position(const Value& value, SortOrder order) {
  constexpr RangePosition beyond_values = RangePosition{1} << 100;
  if (value.is_null()) return order.nulls_first ? -beyond_values : beyond_values;
  const serde::Type type = value.type();
  const bool is_whole = type == serde::Type::int32 || type == serde::Type::int64 || type == serde::Type::timestamp;
  return RangePosition{is_whole ? value.as_int() : 0} * (order.descends ? -1 : 1);
}

Result<void> evaluate_over(std::span<const OverFunction> functions, std::span<OverRow> rows, std::size_t first,
                           std::size_t end) {
  for (OverRow& row : rows) row.running.resize(functions.size());
  for (OverRow& row : rows.subspan(first, end - first)) row.results.resize(functions.size());
  for (std::size_t slot = 0; slot < functions.size(); ++slot)
    HW_TRY(FunctionEvaluator(functions[slot], slot, rows).evaluate(first, end));
  return {};
}

// The state has the three ranks, in the order of their kinds.
Value next_rank_state(const Value& state, std::strong_ordering order) {
  const auto next = [&](std::size_t index) { return Value::int64(state.is_null() ? 1 : state[index].as_int() + 1); };
  if (order == 0 && !state.is_null()) return Value::structure({next(0), state[1], state[2]});
  return Value::structure({next(0), next(0), next(2)});
}

Value rank_result(Kind kind, const Value& state) {
  return state[static_cast<std::size_t>(std::to_underlying(kind) - std::to_underlying(Kind::row_number))];
}

}  // namespace highwater::sql
