#include "common/machines/metadata/partition_merge.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::metadata {

Result<void> merge(const messages::PartitionChangeRecord& record, PartitionImage& partition) {
  if (record.replicas.has_value()) partition.replicas = *record.replicas;
  if (record.directories.has_value() && !record.directories->empty()) partition.directories = *record.directories;
  // Before metadata.version 3.7-IV2 nobody names directories, however many replicas there are.
  constexpr Uuid migrating;
  if (std::ranges::all_of(partition.directories, [&](const Uuid& id) { return id == migrating; })) {
    partition.directories.assign(partition.replicas.size(), migrating);
  }
  if (partition.directories.size() != partition.replicas.size()) {
    return failure(fmt::format("a change of partition {} of topic id {} names {} directories for {} replicas",
                               record.partition_id, record.topic_id.to_text(), partition.directories.size(),
                               partition.replicas.size()));
  }
  if (record.isr.has_value()) partition.isr = *record.isr;
  if (record.removing_replicas.has_value()) partition.removing = *record.removing_replicas;
  if (record.adding_replicas.has_value()) partition.adding = *record.adding_replicas;
  if (record.eligible_leader_replicas.has_value()) partition.elr = *record.eligible_leader_replicas;
  if (record.last_known_elr.has_value()) partition.last_known_elr = *record.last_known_elr;
  if (record.leader != leader_unchanged) {
    partition.leader = record.leader;
    ++partition.leader_epoch;
  }
  if (record.leader_recovery_state != recovery_unchanged) {
    partition.leader_recovery = static_cast<LeaderRecovery>(record.leader_recovery_state);
  }
  ++partition.partition_epoch;
  return {};
}

}  // namespace highwater::metadata
