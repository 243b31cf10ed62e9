#include "broker/engine/replication/replica_manager/recovery_query.h"

#include <algorithm>

namespace highwater::engine {

namespace {

// Two checkpoints must agree, since the damage may be in one of them.
Offset committed_end(const FoundReplica& found) {
  if (!found.log.has_value()) return no_offset;
  return std::min(found.log->recovery_point, found.log->high_watermark.value_or(no_offset));
}

}  // namespace

EpochResult answer_recovery_query(const HostedPartition* hosted, const EpochQuery& query) {
  if (hosted == nullptr || hosted->partition == nullptr) return {.error = ErrorCode::replica_not_available};
  const Partition& partition = *hosted->partition;
  const bool has_damaged_id = hosted->found.log.has_value() && hosted->found.log->damage.has_value();
  if (partition.integrity.failed_to_open || has_damaged_id)
    return {.error = ErrorCode::corrupt_message, .end_offset = committed_end(hosted->found)};
  if (!hosted->is_online()) return {.error = ErrorCode::kafka_storage_error};
  // Until the replica knows that there is no leader, it may still append or truncate.
  if (partition.leader_epoch() < query.current_leader_epoch) return {.error = ErrorCode::unknown_leader_epoch};
  if (partition.leader_epoch() > query.current_leader_epoch) return {.error = ErrorCode::fenced_leader_epoch};
  const Offset end = partition.store().end();
  const log::EpochCache& epochs = partition.store().admission().epochs();
  // Epochs without records do not count: they do not survive a restart.
  const Epoch last = epochs.epoch_at(end - 1).value_or(no_epoch);
  // No leader has had such an epoch.
  if (last > query.current_leader_epoch) return {.error = ErrorCode::corrupt_message};
  if (query.leader_epoch >= last) return {.leader_epoch = last, .end_offset = end};
  const log::EpochEnd found = epochs.end_offset_for(query.leader_epoch, end);
  return {.leader_epoch = found.epoch, .end_offset = std::min(found.end_offset, end)};
}

}  // namespace highwater::engine
