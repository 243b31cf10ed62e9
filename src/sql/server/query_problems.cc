#include "sql/server/query_problems.h"

#include <fmt/core.h>

#include <algorithm>

#include "service/host/work_problem.h"

namespace highwater::sql {
namespace {

// Longer than the rebalance after a server's crash.
constexpr std::int64_t reported_stall_ms = 60'000;

Json stall_problem(const PersistentQuery& query, const QueryStatus& status) {
  const std::string cause = fmt::format("It has made no progress for {} s", status.stalled_ms / 1000);
  const auto wait = std::ranges::min_element(status.waits, {}, &QueryWait::since_ms);
  if (wait == status.waits.end())
    return services::work_problem("stalled", fmt::format("{}, in the phase {}.", cause, status.phase),
                                  fmt::format("Check the cluster, the servers' logs and EXPLAIN {};", query.id));
  return services::work_problem(
      "stalled", fmt::format("{}. {}.", cause, wait->text),
      wait->query_id.empty()
          ? "End the open transaction, or repair the writer or the broker that the query is waiting for."
          : fmt::format("Resume, repair or terminate query {}.", wait->query_id));
}

}  // namespace

Json problem_json(const PersistentQuery& query, const QueryStatus& status) {
  if (status.is_read_only)
    return services::work_problem("held", status.hold_reason, "Change ksql.readonly.topics, or terminate the query.");
  if (!status.hold_reason.empty()) return services::held_problem(status.hold_reason, query.grants, "sql", query.id);
  if (status.state == "ERROR")
    return services::work_problem("failed", status.last_error ? status.last_error->text : "",
                                  fmt::format("Remove the cause, then run: RESUME {};", query.id));
  return status.stalled_ms >= reported_stall_ms ? stall_problem(query, status) : Json();
}

}  // namespace highwater::sql
