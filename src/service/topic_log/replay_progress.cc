#include "service/topic_log/replay_progress.h"

#include <algorithm>
#include <utility>

namespace highwater::services {

kafka::Position ReplayProgress::position(std::int32_t partition) const {
  const auto index = static_cast<std::size_t>(partition);
  return {topic_id_, index < positions_.size() ? positions_[index] : 0};
}

bool ReplayProgress::has_reached(const kafka::Offsets& ends) const {
  return std::ranges::all_of(ends, [this](const auto& end) { return position(end.first.index).offset >= end.second; });
}

bool ReplayProgress::on_topic(const std::string& id, std::int32_t partitions) {
  if (has_topic() && id != topic_id_) return false;
  topic_id_ = id;
  // A broker with older metadata may report fewer.
  if (partitions > partition_count()) positions_.resize(static_cast<std::size_t>(partitions));
  return true;
}

void ReplayProgress::on_ends(const kafka::Offsets& ends) {
  if (!first_ends_) first_ends_ = ends;
  is_loaded_ = has_reached(*first_ends_);
}

bool ReplayProgress::advance(std::int32_t partition, std::int64_t offset) {
  const auto index = static_cast<std::size_t>(partition);
  if (index >= positions_.size() || offset < positions_[index]) return false;
  positions_[index] = offset;
  is_loaded_ = is_loaded_ || (first_ends_ && has_reached(*first_ends_));
  return true;
}

}  // namespace highwater::services
