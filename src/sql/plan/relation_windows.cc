// TUMBLE and HOP add the bounds of a window as ordinary columns. What that means for state is in event_time.h.
#include <fmt/core.h>

#include <algorithm>

#include "sql/plan/event_time.h"
#include "sql/plan/standard_relations.h"
#include "sql/types/planner_casts.h"

namespace highwater::sql {
namespace {

SqlResult<TableWindow> read_group_window(const Expr& call) {
  std::vector<std::int64_t> lengths;
  for (const ExprPtr& arg : std::span(call.args).subspan(1))
    if (const auto length = fixed_interval(*arg)) lengths.push_back(*length);
  const std::size_t needed = call.text == "HOP" ? 2 : 1;
  if (lengths.size() + 1 != call.args.size() || lengths.size() < needed ||
      lengths.size() > needed + (call.text == "SESSION" ? 0 : 1)) {
    return invalid(
        "Write TUMBLE(time, size, [offset]), HOP(time, slide, size, [offset]) or SESSION(time, gap), with "
        "intervals such as INTERVAL '5' MINUTE.",
        call.position);
  }
  return TableWindow{call.args[0], lengths[needed - 1], lengths[0], lengths.size() > needed ? lengths.back() : 0};
}

// As window_columns(). In Flink, a session ends a gap after its last row.
SqlResult<Exprs> lower_session(const RelationNode& input, const TableWindow& session, Query& query,
                               const RelationContext& context) {
  const Position at = session.time->position;
  if (!is_event_time(input, *session.time)) {
    return invalid("SESSION needs the event time of a stream: ROWTIME, or the column that WITH (TIMESTAMP=...) names.",
                   at);
  }
  query.window = {.kind = WindowKind::session, .size = session.size, .advance = session.size, .position = at};
  HW_TRY(check_window(*query.window));
  if (context.needs_stream) query.emit = Emit::final;
  const auto bound = [&](const char* name, std::int64_t later) {
    const ExprPtr time = make_call("FROM_UNIXTIME", {make_column(query.from.alias, name)}, at);
    return make_expr({.kind = ExprKind::arithmetic, .text = "+", .args = {time, make_interval(later)}, .position = at});
  };
  return Exprs{bound("WINDOWSTART", 0), bound("WINDOWEND", session.size), bound("WINDOWEND", session.size - 1)};
}

}  // namespace

const Exprs& window_columns() {
  static const Exprs columns{make_column("", "WINDOW_START"), make_column("", "WINDOW_END"),
                             make_column("", "WINDOW_TIME")};
  return columns;
}

SqlResult<RelationPtr> windows_relation(const RelationPtr& input, const TableWindow& window,
                                        const RelationContext& context) {
  const Position at = window.time->position;
  HW_TRY(check_window({.size = window.size, .advance = window.slide, .position = at}));
  HW_ASSIGN(const BoundExpr time, context.bind(window.time, *input));
  if (is_precise_time(time.type()) || time.type().has_microseconds()) {
    TableWindow rounded = window;
    rounded.time = cast_by_name(window.time, milliseconds_cast);
    return windows_relation(input, rounded, context);
  }
  if (!time.type().is(TypeKind::timestamp) && !time.type().is(TypeKind::bigint)) {
    return invalid(
        fmt::format("The time of a window must be a TIMESTAMP or a BIGINT of milliseconds, not {}. Use CAST.",
                    time.type().text()),
        at);
  }
  RelationNode node = above(input, RelationNode::Windows{window});
  const Type bound = time.type().is(TypeKind::timestamp) ? time.type() : TypeKind::timestamp;
  for (const ExprPtr& column : window_columns()) node.row.add(column, bound);
  if (window.slide == window.size) return share(std::move(node));
  for (RowKey& key : node.keys) {
    if (key.is_unique) key.columns.push_back(window_columns());
    key.is_stable = false;
  }
  return share(std::move(node));
}

SqlResult<RelationPtr> table_window_relation(const RelationPtr& input, TableWindow window, const std::string& alias,
                                             const RelationContext& context) {
  NameScope scope({});
  scope.add_alias(alias);
  Exprs columns = input->row.expressions();
  for (const ExprPtr& column : columns) scope.add(alias, column->text);
  HW_TRY(check_scalar(window.time, "the time of a window"));
  HW_ASSIGN(window.time, scope.resolve(window.time, "The time"));
  HW_ASSIGN(const RelationPtr windows, windows_relation(input, window, context));
  std::erase_if(columns, [](const ExprPtr& it) { return contains_expr(window_columns(), *make_column("", it->text)); });
  Exprs names = columns;
  for (const ExprPtr& bound : window_columns()) {
    columns.push_back(bound);
    names.push_back(make_column(alias, bound->text));
  }
  return project_relation(windows, columns, names, context);
}

bool is_group_window(const Expr& expr) {
  return expr.kind == ExprKind::call && (expr.text == "TUMBLE" || expr.text == "HOP" || expr.text == "SESSION") &&
         expr.args.size() >= 2 && expr.args[1]->kind == ExprKind::interval_literal;
}

SqlResult<RelationPtr> lower_group_window(const RelationPtr& input, Query& query, const std::vector<ExprPtr*>& results,
                                          const RelationContext& context) {
  const Exprs calls = find_all(query.group_by, is_group_window);
  if (calls.empty()) return input;
  const ExprPtr& call = calls[0];
  if (calls.size() > 1 || query.window || std::erase(query.group_by, call) == 0)
    return invalid(
        "GROUP BY can have one window function only. It must be a separate item, and cannot be combined with a WINDOW "
        "clause.",
        call->position);
  HW_ASSIGN(const TableWindow window, read_group_window(*call));
  RelationPtr windows = input;
  Exprs bounds = window_columns();
  if (call->text == "SESSION") {
    HW_ASSIGN(bounds, lower_session(*input, window, query, context));
  } else {
    HW_ASSIGN(windows, windows_relation(input, window, context));
    query.group_by.insert(query.group_by.end(), bounds.begin(), bounds.end());
  }
  bool all_match = true;
  const auto replace = [&](const ExprPtr& expr) -> ExprPtr {
    for (const auto& [suffix, index] : {std::pair{"_START", 0U}, {"_END", 1U}, {"_ROWTIME", 2U}, {"_PROCTIME", 2U}}) {
      if (expr->kind != ExprKind::call || expr->text != call->text + suffix) continue;
      all_match = all_match && to_sql(expr->args) == to_sql(call->args);
      return bounds[index];
    }
    return nullptr;
  };
  for (ExprPtr* result : results) *result = rewrite(*result, replace);
  if (all_match) return windows;
  return invalid(
      fmt::format("{0}_START, {0}_END and {0}_ROWTIME need the same arguments as {0} in GROUP BY.", call->text),
      call->position);
}

}  // namespace highwater::sql
