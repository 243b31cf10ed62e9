#include "broker/engine/replication/partition/hosted_partitions.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

HostedPartition& HostedPartitions::add(const TopicPartition& id) {
  HostedPartition*& hosted = by_id_[id];
  if (hosted == nullptr) hosted = &all_[id];
  return *hosted;
}

void HostedPartitions::configure(HostedPartition& hosted, const configs::TopicSettings& settings) {
  if (settings.cleanup_compact) {
    compacted_.insert(hosted.assignment.partition);
  } else {
    compacted_.erase(hosted.assignment.partition);
  }
  hosted.settings = settings;
}

HostedPartition* HostedPartitions::find(const TopicPartition& id) {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : found->second;
}

HostedPartition* HostedPartitions::find_new(const TopicPartition& id) {
  HostedPartition* const hosted = find(id);
  return hosted != nullptr && hosted->is_being_created() && !stopping_ ? hosted : nullptr;
}

io::Task<void> HostedPartitions::wait_until_created(io::Reactor& reactor, TopicPartition id) {
  HostedPartition* const hosted = find_new(id);
  if (hosted == nullptr) co_return;
  auto [promise, future] = reactor.make_future<io::Done>();
  hosted->waiters.push_back(std::move(promise));
  co_await std::move(future);
}

std::unique_ptr<Partition> HostedPartitions::extract(const TopicPartition& id) {
  by_id_.erase(id);
  compacted_.erase(id);
  note_logs_changed();
  const auto found = all_.find(id);
  std::unique_ptr<Partition> partition = std::move(found->second.partition);
  all_.erase(found);
  return partition;
}

Result<HostedPartition*, ErrorCode> HostedPartitions::serving(const TopicPartition& id) const {
  const auto found = by_id_.find(id);
  // Never UNKNOWN_TOPIC_OR_PARTITION: the replica may have moved. Callers check in the metadata that it exists.
  if (stopping_ || found == by_id_.end() || found->second->is_opening() || found->second->is_being_removed())
    return std::unexpected(ErrorCode::not_leader_or_follower);
  return found->second;
}

LogPosition position_of(const Partition& partition) {
  const LogStore& store = partition.store();
  LogPosition position;
  position.directory = partition.identity().directory;
  position.topic = partition.identity().topic;
  position.index = partition.identity().id.index;
  // Excludes records that are about to be truncated.
  position.recovery_point = std::min(store.claim_recovery_point(), partition.kept_end());
  position.high_watermark = partition.high_watermark();
  position.log_start = std::min(store.start(), partition.kept_end());
  // The first segment of a tiered log does not show its start (KAFKA-15351).
  position.first_segment = store.is_tiered() ? no_offset : store.segments().files_begin();
  position.compacted_to = partition.compacted_to;
  return position;
}

void add_positions(const HostedPartition& hosted, std::vector<LogPosition>& positions) {
  if (hosted.is_being_removed()) return;
  if (hosted.state == HostedPartition::State::moving && hosted.future->position.has_value())
    positions.push_back(*hosted.future->position);
  if (hosted.has_open_log()) {
    positions.push_back(position_of(*hosted.partition));
  } else if (hosted.found.log.has_value()) {
    positions.push_back(position_of(*hosted.found.log));
  }
  for (const FoundLog& duplicate : hosted.found.duplicates) positions.push_back(position_of(duplicate));
}

std::vector<LogPosition> HostedPartitions::positions() const {
  std::vector<LogPosition> positions;
  for (const auto& [id, hosted] : all_) add_positions(hosted, positions);
  return positions;
}

std::optional<std::vector<LogPosition>> HostedPartitions::take_changed() {
  bool are_all_open = !std::exchange(have_logs_changed_, false);
  std::vector<LogPosition> positions;
  for (const TopicPartition& id : std::exchange(changed_, {})) {
    const HostedPartition* const hosted = find(id);
    if (hosted == nullptr || hosted->partition == nullptr) continue;
    hosted->partition->is_checkpoint_due = false;
    are_all_open = are_all_open && hosted->state == HostedPartition::State::open;
    if (are_all_open) positions.push_back(position_of(*hosted->partition));
  }
  return are_all_open ? std::optional(std::move(positions)) : std::nullopt;
}

}  // namespace highwater::engine
