// What a partition becomes by a PartitionChangeRecord: what the image holds after it, and what the controller tells the
// leader that asked for the change. Kafka: PartitionRegistration.merge.
#pragma once

#include <cstdint>

#include "common/foundation/base/result.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/messages/partition_change_record.h"

namespace highwater::metadata {

// In a PartitionChangeRecord: the leader and its epoch stay as they are, and the recovery state does.
inline constexpr NodeId leader_unchanged = -2;
inline constexpr std::int8_t recovery_unchanged = -1;

// Failure: the record contradicts itself.
Result<void> merge(const messages::PartitionChangeRecord& record, PartitionImage& partition);

}  // namespace highwater::metadata
