#include "connect/runtime/tasks/capture_facts.h"

#include <algorithm>

namespace highwater::connect {
namespace {

constexpr std::int64_t read_linger_ms = 1000;  // the last rows of a read are still on their way to Kafka

}  // namespace

void CaptureFacts::on_started(const CaptureTask& task) {
  const MutexLock lock(mutex_);
  facts_.collations = task.collations();
}

bool CaptureFacts::on_polled(const CaptureTask& task, const GapList& gaps) {
  const CaptureProgress progress = task.progress();
  const std::int64_t now = monotonic_ms();
  const MutexLock lock(mutex_);
  facts_.current_ms = progress.current_ms;
  if (gaps != gaps_) {
    gaps_ = gaps;
    facts_.gaps.clear();
    for (const TableGap& gap : gaps.listed())
      facts_.gaps.insert(gap.table == any_table ? cdc::every_topic : task.topic_of(gap.table));
    if (gaps.count() > std::ssize(gaps.listed())) facts_.gaps.insert(cdc::every_topic);
  }
  std::erase_if(reads_, [&](const auto& read) { return read.second <= now; });
  const std::size_t known = reads_.size();
  for (auto& [topic, until] : reads_) until = std::min(until, now + read_linger_ms);
  if (progress.is_in_snapshot) reads_[cdc::every_topic] = INT64_MAX;
  for (const std::string& table : progress.unread_tables) reads_[task.topic_of(table)] = INT64_MAX;
  return reads_.size() > known;
}

void CaptureFacts::on_released() {
  const MutexLock lock(mutex_);
  facts_.current_ms.reset();
  reads_.erase(cdc::every_topic);
}

CaptureFacts::Snapshot CaptureFacts::get() const {
  const MutexLock lock(mutex_);
  Snapshot facts = facts_;
  for (const auto& [topic, until] : reads_)
    if (until > monotonic_ms()) facts.rereads.insert(topic);
  facts.is_in_snapshot = facts.rereads.erase(cdc::every_topic) > 0;
  return facts;
}

}  // namespace highwater::connect
