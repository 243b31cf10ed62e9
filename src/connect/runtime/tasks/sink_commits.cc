#include "connect/runtime/tasks/sink_commits.h"

#include <algorithm>

#include "connect/api/lists.h"

namespace highwater::connect {
namespace {

SinkCommits::Progress starting_at(const kafka::Position& position) {
  return {.topic_id = position.topic_id, .safe = position.offset, .next = position.offset};
}

}  // namespace

void SinkCommits::on_seek(const kafka::Partition& partition, const kafka::Position& position) {
  progress_[partition] = starting_at(position);
}

void SinkCommits::on_fetched(const kafka::Partition& partition, const kafka::Position& first) {
  const auto found = progress_.find(partition);
  if (found == progress_.end() || found->second.topic_id != first.topic_id || first.offset < found->second.next)
    on_seek(partition, first);
}

void SinkCommits::on_delivered(const kafka::Partition& partition, const kafka::Position& end) {
  const auto found = progress_.find(partition);
  if (found != progress_.end() && found->second.topic_id == end.topic_id) found->second.next = end.offset;
}

// The group also commits where an idle partition starts, and what has no records: otherwise retention of a final
// transaction marker would look like a loss.
bool SinkCommits::on_idle(const kafka::Partition& partition, const kafka::Position& position) {
  if (position.offset == 0) return false;
  Progress& progress = progress_.try_emplace(partition, starting_at(position)).first->second;
  if (progress.topic_id.empty()) progress.topic_id = position.topic_id;
  if (progress.topic_id != position.topic_id) return false;
  progress.next = std::max(progress.next, position.offset);
  return progress.next != progress.committed;
}

void SinkCommits::on_lost(const kafka::Partition& partition) {
  progress_.erase(partition);
  rereads_.erase(partition);
}

void SinkCommits::on_task_dropped() {
  for (auto& entry : progress_) entry.second.next = entry.second.safe;
}

void SinkCommits::request_reread(const kafka::Partition& partition, const kafka::Position& position) {
  std::int64_t& offset = rereads_[partition].try_emplace(position.topic_id, position.offset).first->second;
  offset = std::min(offset, position.offset);
}

// INT64_MAX if there is none.
std::int64_t SinkCommits::reread_offset(const kafka::Partition& partition, const std::string& topic_id) const {
  return value_or_default(value_or_default(rereads_, partition), topic_id, INT64_MAX);
}

std::optional<std::int64_t> SinkCommits::take_reread(const kafka::Partition& partition,
                                                     const kafka::Position& position) {
  const std::int64_t offset = reread_offset(partition, position.topic_id);
  rereads_.erase(partition);
  return offset < position.offset ? std::optional(offset) : std::nullopt;
}

void SinkCommits::on_reread(const kafka::Partition& partition, const kafka::Position& position) {
  const auto known = progress_.find(partition);
  Progress progress = starting_at(position);
  if (known != progress_.end() && known->second.topic_id == position.topic_id)
    progress.safe = std::min(known->second.safe, position.offset);
  progress_[partition] = std::move(progress);
}

kafka::Offsets SinkCommits::offsets_to_flush() const {
  kafka::Offsets offsets;
  for (const auto& [partition, progress] : progress_)
    offsets[partition] = std::min(progress.next, reread_offset(partition, progress.topic_id));
  return offsets;
}

kafka::Offsets SinkCommits::on_flushed(kafka::Offsets durable, const IsVerified& is_verified) {
  std::erase_if(durable, [&](const auto& entry) {
    const auto found = progress_.find(entry.first);
    if (found == progress_.end() || entry.second > found->second.next) return true;
    found->second.safe = entry.second;
    return entry.second == found->second.committed || !is_verified(entry.first, found->second.topic_id);
  });
  return durable;
}

void SinkCommits::on_committed(const kafka::Offsets& offsets) {
  for (const auto& [partition, offset] : offsets)
    if (const auto found = progress_.find(partition); found != progress_.end()) found->second.committed = offset;
}

bool SinkCommits::has_buffered_records() const {
  return std::ranges::any_of(progress_, [](const auto& entry) { return entry.second.is_buffered(); });
}

}  // namespace highwater::connect
