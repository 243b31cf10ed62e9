#include "sql/runtime/source_progress.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "streams/runtime/progress_observer.h"

namespace highwater::sql {

bool SourceProgress::update_writers() {
  const WritersPtr before = std::exchange(writers_, options_.writers());
  if (before == writers_ || *before == *writers_) return false;
  partitions_.clear();
  return true;
}

bool SourceProgress::has_writers(const std::string& topic) const {
  const auto found = writers_->find(topic);
  return found != writers_->end() && !found->second.empty();
}

void SourceProgress::observe(const kafka::Partitions& partitions) {
  if (partitions != partitions_) {
    streams::ProgressTracker::Options results{.writers = *writers_};
    streams::ProgressTracker::Options foreign;
    for (const kafka::Partition& partition : partitions_ = partitions)
      (has_writers(partition.topic) ? results : foreign).inputs.insert(partition);
    results_.reset();
    foreign_.reset();
    if (!results.inputs.empty()) results_.emplace(std::move(results));
    if (!foreign.inputs.empty()) foreign_.emplace(std::move(foreign));
  }
  if (results_) streams::observe(options_.server->admin(), *results_, epoch_);
  if (foreign_) streams::observe(options_.user->admin(), *foreign_, epoch_);
  postpone();
}

// The longer it waits, the less often it looks.
void SourceProgress::postpone() {
  const std::int64_t waited_ms = wait_ ? io::read_wall().ms - wait_->since : 0;
  due_ = io::deadline_after(kafka::Milliseconds(std::clamp<std::int64_t>(waited_ms / 8, 10, 1000)));
}

std::optional<streams::Frontier> SourceProgress::frontier(const kafka::Partition& partition) const {
  const auto& tracker = tracker_of(partition.topic);
  return tracker ? tracker->frontier(partition) : std::nullopt;
}

SqlResult<void> SourceProgress::wait_for(const kafka::Partition& partition, Cause cause) {
  std::optional<streams::Obstacle> found;
  if (const auto& tracker = tracker_of(partition.topic); tracker && cause != Cause::unread_records)
    found = cause == Cause::writer ? tracker->obstacle(partition.topic) : tracker->holder(partition.topic);
  const streams::Obstacle obstacle = found.value_or(streams::Obstacle{
      "",
      fmt::format("partition {} cannot be read to its end: a transaction is open there, or its broker is unavailable",
                  partition.index)});
  std::string text = fmt::format("Waiting for topic '{}': {}", partition.topic, obstacle.text);
  const std::int64_t now = io::read_wall().ms;
  if (!wait_ || wait_->text != text) stalled_at_ms_ = now;
  wait_ = streams::Wait{partition.topic, obstacle.application, std::move(text), wait_ ? wait_->since : now};
  if (!options_.timeout || now - stalled_at_ms_ < options_.timeout->count()) return {};
  // A result has no place for the warning that a persistent query gives.
  return unavailable(
      fmt::format("Topic '{}' could not be read to its end within highwater.time.order.timeout.ms.", partition.topic));
}

}  // namespace highwater::sql
