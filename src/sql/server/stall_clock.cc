#include "sql/server/stall_clock.h"

#include <algorithm>
#include <utility>

#include "streams/runtime/progress_tracker.h"

namespace highwater::sql {
namespace {

bool is_working(const QueryReport& report) {
  return report.life.state == supervisor::State::running && report.status.state == streams::State::running;
}

// Rows that wait to be sorted count as lag until later input releases them.
bool has_backlog(const streams::Status& status) {
  return status.lag > 0 && std::ranges::count(status.held, streams::Held::Cause::sorting, &streams::Held::cause) == 0;
}

}  // namespace

Duration StallClock::observe(const QueryReport& report, std::string_view state, supervisor::Now now) {
  const bool should_run = state == "RUNNING";
  const streams::Status& status = report.status;
  const std::uint64_t work = status.consumed + status.restored;
  if (std::exchange(work_, work) != work) since_.reset();
  if (!should_run || (is_working(report) && !has_backlog(status)))
    since_.reset();
  else if (!since_)
    since_ = now.instant;
  if (!should_run) return {};
  Duration longest = now.instant - since_.value_or(now.instant);
  // One task can wait while the others work.
  for (const streams::Wait& wait : status.waits)
    if (status.waiting > 0) longest = std::max(longest, Duration::from_ms(now.wall.ms - wait.since));
  return longest;
}

LagClock::Reading LagClock::observe(const QueryReport& report, std::string_view state, Instant now) {
  if (state != "RUNNING" || is_working(report))
    rebalances_since_.reset();
  else if (!rebalances_since_)
    rebalances_since_ = now;
  kafka::Offsets positions, ends;
  for (const streams::TaskStatus& task : report.status.tasks) {
    for (const streams::InputStatus& input : task.inputs) {
      if (task.role != streams::TaskStatus::Role::active || input.position >= input.end) continue;
      positions[input.partition] = input.position;
      ends[input.partition] = input.end;
    }
  }
  const auto is_unread = [&](const auto& end) {
    const auto position = positions.find(end.first);
    return position != positions.end() && position->second < end.second;
  };
  const bool lags = state == "RUNNING" && has_backlog(report.status) && !ends.empty();
  std::erase_if(backlogs_, [&](const Backlog& it) { return !lags || std::ranges::none_of(it.ends, is_unread); });
  if (lags) backlogs_.push_back({now, std::move(ends)});
  streams::thin_out(backlogs_);
  return {now - rebalances_since_.value_or(now), now - (backlogs_.empty() ? now : backlogs_.front().seen)};
}

}  // namespace highwater::sql
