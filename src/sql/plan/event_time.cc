#include "sql/plan/event_time.h"

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "sql/plan/step_order.h"

namespace highwater::sql {
namespace {

using Node = RelationNode;

// Sums of a few of these stay within 64 bits.
constexpr std::int64_t max_time_distance = std::int64_t{1} << 56;

template <class Operation>
const Operation* operation_of(const Node& node) {
  return std::get_if<Operation>(&node.operation);
}

std::optional<TimeSkew> widened(std::optional<TimeSkew> skew, std::int64_t behind, std::int64_t ahead) {
  if (!skew || std::max(skew->behind + behind, skew->ahead + ahead) > max_time_distance) return std::nullopt;
  return TimeSkew{skew->behind + behind, skew->ahead + ahead};
}

// For the columns that a Windows node appends.
std::int64_t bound_offset(const Node& node, std::size_t index, std::int64_t size) {
  const std::size_t own = index - node.inputs[0]->row.size();
  return own == 0 ? 0 : size + 1 - static_cast<std::int64_t>(own);
}

std::optional<TimeSkew> join_skew(const Node& node, const Node::Join& join, const Expr& time) {
  const bool is_left = node.inputs[0]->row.find(time).has_value();
  const std::optional<TimeSkew> skew = time_skew(*node.inputs[is_left ? 0 : 1], time);
  if (join.is_lookup) return is_left ? skew : std::nullopt;
  if (!join.within) return std::nullopt;
  // A result has the later timestamp of its two rows.
  return widened(skew, is_left ? join.within->after : join.within->before, 0);
}

std::optional<TimeSkew> column_skew(const Node& node, std::size_t index) {
  const Expr& column = *node.row.expr(index);
  if (const auto* read = operation_of<Node::Read>(node)) {
    const Source& source = *read->from.source;
    const bool is_declared = source.timestamp_column.empty()
                                 ? source.time_columns.contains(column.text)
                                 : column.text == source.timestamp_column && source.timestamp_format.empty();
    return column.text == "ROWTIME" || (is_declared && !node.row.type(index).has_microseconds())
               ? std::optional(TimeSkew())
               : std::nullopt;
  }
  if (node.inputs.empty()) return std::nullopt;
  const Node& input = *node.inputs[0];
  if (const auto* project = operation_of<Node::Project>(node))
    return project->columns[index] ? time_skew(input, *project->columns[index]) : TimeSkew();
  if (const auto* join = operation_of<Node::Join>(node)) return join_skew(node, *join, column);
  if (const auto* windows = operation_of<Node::Windows>(node); windows != nullptr && index >= input.row.size()) {
    const std::int64_t offset = bound_offset(node, index, windows->window.size);
    return widened(time_skew(input, *windows->window.time),
                   std::max<std::int64_t>(windows->window.size - 1 - offset, 0), offset);
  }
  // A group has the timestamp of one of its rows.
  if (const auto* group = operation_of<Node::Group>(node); group != nullptr && index >= group->key.size())
    return std::nullopt;
  TimeSkew all;
  for (const RelationPtr& each : node.inputs) {
    const std::optional<TimeSkew> skew = time_skew(*each, column);
    if (!skew) return std::nullopt;
    all = {std::max(all.behind, skew->behind), std::max(all.ahead, skew->ahead)};
  }
  return all;
}

// Whether only rows of a window change the results of that window.
bool confines_changes(const Node& node) {
  if (const auto* join = operation_of<Node::Join>(node))
    return join->kind == JoinKind::inner ? join->expiry || join->within || join->is_lookup : join->is_lookup;
  if (!node.changes) return true;
  if (const auto* rank = operation_of<Node::Rank>(node)) return rank->expiry.has_value();
  if (const auto* over = operation_of<Node::Over>(node)) return over->expiry.has_value();
  return operation_of<Node::TimeFilter>(node) == nullptr && operation_of<Node::Clock>(node) == nullptr;
}

// A comparison as `right time - left time + constant` against 0.
class TimeDifference {
 public:
  TimeDifference(const Node& left, const Node& right) : left_(left), right_(right) {}

  bool add(const Expr& expr, int sign) {
    if (expr.kind == ExprKind::arithmetic && (expr.text == "+" || expr.text == "-"))
      return add(*expr.args[0], sign) && add(*expr.args[1], expr.text == "+" ? sign : -sign);
    if (const auto number = constant_of(expr)) {
      constant += sign * *number;
      return std::abs(constant) <= max_time_distance;
    }
    for (auto [node, side] : {std::pair{&left_, &left_time}, {&right_, &right_time}}) {
      const std::optional<TimeSkew> skew = side->sign == 0 ? time_skew(*node, expr) : std::nullopt;
      if (!skew) continue;
      *side = {sign, *skew};
      return true;
    }
    return false;
  }

  struct Side {
    int sign = 0;
    TimeSkew skew;
  };
  Side left_time, right_time;
  std::int64_t constant = 0;

 private:
  static std::optional<std::int64_t> constant_of(const Expr& expr) {
    const SqlResult<BoundExpr> bound = bind_expression(expr, {});
    const Value* value = bound ? bound->constant() : nullptr;
    if (value == nullptr || (value->type() != serde::Type::int32 && value->type() != serde::Type::int64))
      return std::nullopt;
    const bool fits = value->as_int() >= -max_time_distance && value->as_int() <= max_time_distance;
    return fits ? std::optional(value->as_int()) : std::nullopt;
  }

  const Node& left_;
  const Node& right_;
};

}  // namespace

std::optional<TimeSkew> time_skew(const RelationNode& node, const Expr& time) {
  if (node.changes) return std::nullopt;
  if (const std::optional<Slot> slot = node.row.find(time)) return column_skew(node, slot->index);
  const bool changes_type = time.kind == ExprKind::call && time.args.size() == 1 &&
                            (time.text == "FROM_UNIXTIME" || time.text == "UNIX_TIMESTAMP");
  return changes_type ? time_skew(node, *time.args[0]) : std::nullopt;
}

std::optional<WindowBound> find_window_bound(const RelationNode& node, const Expr& column) {
  const std::optional<Slot> slot = node.row.find(column);
  if (!slot || node.inputs.empty() || operation_of<Node::Union>(node) != nullptr ||
      operation_of<Node::Recursion>(node) != nullptr)
    return std::nullopt;
  const Node& input = *node.inputs[0];
  if (const auto* project = operation_of<Node::Project>(node)) {
    const ExprPtr& expr = project->columns[slot->index];
    return expr ? find_window_bound(input, *expr) : std::nullopt;
  }
  if (const auto* windows = operation_of<Node::Windows>(node); windows != nullptr && slot->index >= input.row.size()) {
    const std::int64_t size = windows->window.size;
    const auto lifetime = [&](const TimeSkew& skew) { return (2 * size) + skew.behind + skew.ahead + state_grace; };
    return WindowBound{&node, size, bound_offset(node, slot->index, size),
                       time_skew(input, *windows->window.time).transform(lifetime)};
  }
  for (const RelationPtr& each : node.inputs) {
    std::optional<WindowBound> bound = find_window_bound(*each, column);
    if (!bound) continue;
    const auto* join = operation_of<Node::Join>(node);
    const bool is_looked_up = join != nullptr && join->is_lookup && each == node.inputs[1];
    if (!confines_changes(node) || is_looked_up) bound->lifetime.reset();
    return bound;
  }
  return std::nullopt;
}

std::optional<Expiry> expiry_of(const Exprs& key, const RelationNode& input) {
  if (const std::optional<Expiry> expiry = expiry_of(key, input.window)) return expiry;
  for (std::size_t i = 0; i < key.size(); ++i)
    if (const auto bound = find_window_bound(input, *key[i]); bound && bound->lifetime)
      return Expiry{i, *bound->lifetime};
  return std::nullopt;
}

std::optional<TimeBounds> find_time_bounds(const Exprs& terms, const RelationNode& left, const RelationNode& right) {
  std::optional<std::int64_t> lowest, highest;  // of the right timestamp minus the left one
  bool is_exact = true;
  for (const Comparison& comparison : comparisons_in(terms)) {
    TimeDifference difference(left, right);
    const auto& [left_sign, left_skew] = difference.left_time;
    const auto& [sign, skew] = difference.right_time;
    if (comparison.op.empty() || !difference.add(*comparison.left, 1) || !difference.add(*comparison.right, -1) ||
        left_sign * sign != -1) {
      is_exact = false;
      continue;
    }
    is_exact = is_exact && left_skew == TimeSkew() && skew == TimeSkew();
    const std::int64_t limit = -sign * difference.constant;
    const std::int64_t margin = comparison.op.contains('=') ? 0 : 1;
    if (!comparison.op.contains(sign > 0 ? '<' : '>'))
      lowest = std::max(lowest.value_or(INT64_MIN), limit + margin - skew.ahead - left_skew.behind);
    if (!comparison.op.contains(sign > 0 ? '>' : '<'))
      highest = std::min(highest.value_or(INT64_MAX), limit - margin + skew.behind + left_skew.ahead);
  }
  if (!lowest || !highest) return std::nullopt;
  return TimeBounds{{std::max<std::int64_t>(-*lowest, 0), std::max<std::int64_t>(*highest, 0)},
                    is_exact && *lowest <= 0 && *highest >= 0};
}

void keep_windows_of_view(Plan& plan, const TimeToLive& ttl) {
  // These windows have an end of their own, which the statement has asked for.
  const auto closes = [](const Step& step) {
    const auto* group = std::get_if<GroupStep>(&step.operation);
    return step.partitioning.window || (group != nullptr && (group->window || group->closing));
  };
  if (!plan.rules.is_view || plan.rules.layout.has_expiring_windows || std::ranges::any_of(plan.steps, closes)) return;
  const auto extend = [&](auto& operation) {
    if constexpr (requires { operation.expiry; }) {
      if (!ttl) operation.expiry.reset();
      if (operation.expiry) operation.expiry->lifetime += std::max<std::int64_t>(*ttl - state_grace, 0);
    }
  };
  for (Step& step : plan.steps) std::visit(extend, step.operation);
}

TimeToLive state_ttl(const Properties& properties) {
  const std::int64_t ttl = whole_number<std::int64_t>(property_or(properties, state_ttl_property, "")).value_or(0);
  return ttl > 0 ? TimeToLive(std::min(ttl, max_time_distance)) : std::nullopt;
}

}  // namespace highwater::sql
