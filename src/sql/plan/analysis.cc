#include "sql/plan/analysis.h"

#include <fmt/core.h>

#include "sql/plan/layout.h"

namespace highwater::sql {
namespace {

constexpr std::int64_t max_windows_per_record = 100'000;

}  // namespace

std::unexpected<Error> reserved_name(const std::string& name, Position at) {
  return invalid(fmt::format("{} is a reserved column name. Give the column another name with AS.", name), at);
}

SqlResult<void> check_window(const WindowClause& window) {
  if (window.advance <= 0 || window.advance > window.size) {
    return invalid("A window's size and advance must be positive, and the advance at most the size.", window.position);
  }
  if (window.size / window.advance > max_windows_per_record) {
    return invalid(
        fmt::format("A record may fall into at most {} windows. Increase ADVANCE BY.", max_windows_per_record),
        window.position);
  }
  if (window.retention && *window.retention < window.size + window.grace.value_or(0)) {
    return invalid("RETENTION must be at least the window's size plus its grace period.", window.position);
  }
  return {};
}

SqlResult<void> check_result_clauses(const Query& query, QueryUse use) {
  const Position at = query.from.position;
  const bool is_continuous = use == QueryUse::persistent || query.emit != Emit::none;
  if (query.limit && query.order_by.empty() && use == QueryUse::persistent)
    return unsupported("A persistent query cannot have a LIMIT without ORDER BY.", at);
  if (query.offset && is_continuous)
    return unsupported("Only a pull query can have OFFSET. Filter on ROW_NUMBER() in a subquery.", at);
  if (!query.order_by.empty() && use != QueryUse::persistent && query.emit != Emit::none)
    return invalid("A push query cannot have ORDER BY, because its result never ends.",
                   query.order_by[0].expr->position);
  if (query.emit == Emit::final && !query.window && query.group_by.empty())
    return invalid("EMIT FINAL needs a windowed aggregation.", at);
  return {};
}

SqlResult<void> check_scalar(const ExprPtr& expr, std::string_view clause) {
  for (const FunctionKind kind : {FunctionKind::aggregate, FunctionKind::table}) {
    const std::vector<ExprPtr> calls = calls_in({expr}, kind);
    if (calls.empty()) continue;
    return invalid(fmt::format("The {} function {} cannot be used in {}.",
                               kind == FunctionKind::table ? "table" : "aggregate", calls[0]->text, clause),
                   calls[0]->position);
  }
  return {};
}

SqlResult<void> resolve_keys(const NameScope& scope, std::string_view clause, std::vector<ExprPtr>& keys) {
  if (keys.size() > max_columns)
    return invalid(fmt::format("{} takes at most {} expressions.", clause, max_columns), keys[0]->position);
  std::set<std::string> seen;
  for (ExprPtr& key : keys) {
    HW_ASSIGN(key, scope.resolve(key, clause));
    HW_TRY(check_scalar(key, clause));
    if (!seen.insert(to_sql(*key)).second)
      return invalid(fmt::format("{} lists {} twice.", clause, to_sql(*key)), key->position);
  }
  return {};
}

}  // namespace highwater::sql
