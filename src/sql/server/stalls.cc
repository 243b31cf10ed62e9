#include "sql/server/stalls.h"

#include "common/io/linux/clock.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds stall_check_interval{5000};

}  // namespace

void Stalls::start(const kafka::Runtime& runtime) {
  task_ = runtime.create_task([this] { return look(); });
  task_.wake();
}

kafka::Milliseconds Stalls::look() {
  if (!commands_.replayed()) return stall_check_interval;
  const LogStatePtr state = commands_.state();
  for (const auto& [id, query] : state->engine.queries()) duration(query, queries_.report(query));
  const std::lock_guard lock(mutex_);
  std::erase_if(clocks_, [&](const auto& entry) { return !state->engine.queries().contains(entry.first); });
  return stall_check_interval;
}

Duration Stalls::duration(const PersistentQuery& query, const QueryReport& report) {
  const std::lock_guard lock(mutex_);
  return clocks_[query.id].observe(report, state_name(query, report), {io::read_monotonic(), io::read_wall()});
}

void Stalls::write_metrics(metrics::TextWriter& out) {
  if (!commands_.replayed()) return;
  const LogStatePtr state = commands_.state();
  for (const auto& [id, query] : state->engine.queries()) {
    const QueryReport report = queries_.report(query);
    const metrics::Labels labels{{"query", id}, {"owner", query.creator}};
    out.gauge("highwater_sql_query_held",
              "1 while the server has paused a query because its owner was removed or lacks a permission, or because "
              "its result topic is read-only.")
        .add(labels, report.hold_reason.empty() ? 0 : 1);
    out.gauge("highwater_sql_query_failed", "1 while a query has failed, or retries after an error.")
        .add(labels, state_name(query, report) == "ERROR" ? 1 : 0);
    out.gauge("highwater_sql_query_stalled_seconds",
              "How long a query's input has waited without progress; 0 if idle or paused.")
        .add(labels, duration(query, report).ms() / 1000);
  }
}

}  // namespace highwater::sql
