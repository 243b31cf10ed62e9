// Sets of partitions as consumer groups keep them: by topic, ascending, no topic without partitions.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <vector>

#include "common/foundation/base/uuid.h"

namespace highwater::group {

using Partitions = std::map<Uuid, std::vector<std::int32_t>>;

// A partition that a member has, with the member epoch in which it got it (KIP-1251): the member may still commit
// offsets with an epoch that is not older than that.
struct OwnedPartition {
  std::int32_t index = 0;
  std::int32_t since_epoch = 0;

  auto operator<=>(const OwnedPartition&) const = default;
};
using OwnedPartitions = std::map<Uuid, std::vector<OwnedPartition>>;

// Null when it is not among them.
const OwnedPartition* find_owned(const OwnedPartitions& owned, const Uuid& topic_id, std::int32_t partition);
bool contains(const std::vector<std::int32_t>& ascending, std::int32_t partition);
// As they come from a record or a request: in any order, perhaps twice.
void make_ascending(std::vector<std::int32_t>& partitions);
OwnedPartitions owned_since(const Partitions& partitions, std::int32_t epoch);
Partitions without_epochs(const OwnedPartitions& owned);

}  // namespace highwater::group
