#include "sql/server/stalls.h"

#include "common/io/linux/clock.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds stall_check_interval{5000};
constexpr kafka::Milliseconds lag_check_interval{1000};  // while something is behind

}  // namespace

void Stalls::start(const kafka::Runtime& runtime) {
  task_ = runtime.create_task([this] { return look(); });
  task_.wake();
}

kafka::Milliseconds Stalls::look() {
  if (!commands_.replayed()) return stall_check_interval;
  const LogStatePtr state = commands_.state();
  const bool lacks_cuts = cuts_.trouble().has_value();
  bool is_behind = lacks_cuts;
  for (const auto& [id, query] : state->engine.queries()) {
    const QueryReport report = queries_.report(query);
    duration(query, report);
    const std::lock_guard lock(mutex_);
    Clocks& clocks = clocks_[id];
    clocks.reading = clocks.lag.observe(report, state_name(query, report), io::read_monotonic());
    is_behind = is_behind || clocks.lag.is_running();
  }
  const Instant now = io::read_monotonic();
  const std::lock_guard lock(mutex_);
  lacks_cuts_since_ = lacks_cuts ? std::optional(lacks_cuts_since_.value_or(now)) : std::nullopt;
  without_cuts_ = now - lacks_cuts_since_.value_or(now);
  std::erase_if(clocks_, [&](const auto& entry) { return !state->engine.queries().contains(entry.first); });
  return is_behind ? lag_check_interval : stall_check_interval;
}

Duration Stalls::duration(const PersistentQuery& query, const QueryReport& report) {
  const std::lock_guard lock(mutex_);
  return clocks_[query.id].stall.observe(report, state_name(query, report), {io::read_monotonic(), io::read_wall()});
}

Stalls::Delays Stalls::delays_of(const PersistentQuery& query) const {
  const std::lock_guard lock(mutex_);
  const auto found = clocks_.find(query.id);
  return {found == clocks_.end() ? LagClock::Reading() : found->second.reading, without_cuts_};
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
