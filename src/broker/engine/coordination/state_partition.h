// Which partition of an internal topic holds the state of a group or a transactional id.
// Kafka: GroupCoordinatorService.partitionFor, TransactionStateManager.partitionFor.
#pragma once

#include <cstdint>
#include <string_view>

namespace highwater::engine {

// Java's String.hashCode: over UTF-16 units, in 32 bits that wrap. `name` is UTF-8; invalid bytes count as U+FFFD, as
// Java decodes them.
std::int32_t java_hash(std::string_view name);

// Utils.abs(hash) % partitions. Like Utils.abs, takes INT32_MIN, which has no positive counterpart, for 0.
std::int32_t state_partition_of(std::string_view name, std::int32_t partitions);

}  // namespace highwater::engine
