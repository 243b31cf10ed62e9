#include "checkers/share_history.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::sim {

void ShareHistory::saw_leader(const Partition& partition, Epoch epoch) {
  Epoch& highest = partitions_[partition].leader_epoch;
  highest = std::max(highest, epoch);
}

ShareHistory::Wrong ShareHistory::delivered(const Partition& partition, Offset offset, std::int16_t count,
                                            Instant requested, client::PartitionLeader leader) {
  saw_leader(partition, leader.epoch);
  PartitionHistory& history = partitions_[partition];
  Record& record = history.records[offset];
  record.delivery_count = std::max(record.delivery_count, count);
  if (count < 1 || count > delivery_limit)
    return fmt::format("{} offset {} has the delivery count {}", partition.text(), offset, count);
  // Acquisitions are not written, so a former leader that is cut off hands out records until it learns of its
  // successor.
  const bool is_former_leader = leader.node != record.confirmed_by && leader.epoch < history.leader_epoch;
  if (requested <= record.confirmed_at || is_former_leader) return std::nullopt;
  return fmt::format(
      "{} offset {} was delivered by broker {} after broker {} had confirmed its acknowledgement at {:.6f}",
      partition.text(), offset, leader.node, record.confirmed_by,
      static_cast<double>(record.confirmed_at.nanoseconds) / 1e9);
}

void ShareHistory::settling(const Partition& partition, Offset offset, Verdict verdict) {
  Record& record = partitions_[partition].records[offset];
  ++record.settlements;
  if (verdict == Verdict::accept) ++record.accepts;
  if (verdict == Verdict::reject) record.was_rejected = true;
}

void ShareHistory::refused(const Partition& partition, Offset offset, Verdict verdict) {
  Record& record = partitions_[partition].records[offset];
  --record.settlements;
  if (verdict == Verdict::accept) --record.accepts;
}

void ShareHistory::confirmed(const Partition& partition, Offset offset, NodeId node, Instant now) {
  Record& record = partitions_[partition].records[offset];
  if (record.confirmed_by != no_node) return;
  record.confirmed_at = now;
  record.confirmed_by = node;
}

ShareHistory::Wrong ShareHistory::unfinished(const Partition& partition, Offset end) const {
  const auto history = partitions_.find(partition);
  for (Offset offset = 0; offset < end; ++offset) {
    if (history == partitions_.end() || !history->second.records.contains(offset))
      return fmt::format("{} offset {} was never delivered", partition.text(), offset);
    const Record& record = history->second.records.at(offset);
    if (record.settlements == 0 && record.delivery_count < delivery_limit - unseen_deliveries_max)
      return fmt::format("{} offset {} is not acknowledged, and was delivered only {} times", partition.text(), offset,
                         record.delivery_count);
  }
  return std::nullopt;
}

ShareHistory::Wrong ShareHistory::dead_letter(const Partition& partition, Offset offset, std::int64_t count) {
  Record& record = partitions_[partition].records[offset];
  ++(record.has_dead_letter ? repeated_dead_letters_ : dead_letters_);
  record.has_dead_letter = true;
  if (record.was_rejected || count == delivery_limit) return std::nullopt;
  return fmt::format("{} offset {} has a dead letter after {} deliveries, but was never rejected", partition.text(),
                     offset, count);
}

ShareHistory::Wrong ShareHistory::lost_dead_letter() const {
  for (const auto& [partition, history] : partitions_)
    for (const auto& [offset, record] : history.records)
      if (record.accepts == 0 && !record.has_dead_letter)
        return fmt::format("{} offset {} was archived without a dead letter", partition.text(), offset);
  return std::nullopt;
}

}  // namespace highwater::sim
