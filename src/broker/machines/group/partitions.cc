#include "broker/machines/group/partitions.h"

#include <algorithm>

namespace highwater::group {

const OwnedPartition* find_owned(const OwnedPartitions& owned, const Uuid& topic_id, std::int32_t partition) {
  const auto topic = owned.find(topic_id);
  if (topic == owned.end()) return nullptr;
  const auto found = std::ranges::lower_bound(topic->second, partition, {}, &OwnedPartition::index);
  return found != topic->second.end() && found->index == partition ? &*found : nullptr;
}

bool contains(const std::vector<std::int32_t>& ascending, std::int32_t partition) {
  return std::ranges::binary_search(ascending, partition);
}

void make_ascending(std::vector<std::int32_t>& partitions) {
  std::ranges::sort(partitions);
  const auto repeated = std::ranges::unique(partitions);
  partitions.erase(repeated.begin(), repeated.end());
}

OwnedPartitions owned_since(const Partitions& partitions, std::int32_t epoch) {
  OwnedPartitions owned;
  for (const auto& [topic_id, indexes] : partitions) {
    auto& of_topic = owned[topic_id];
    of_topic.reserve(indexes.size());
    for (const std::int32_t index : indexes) of_topic.push_back({index, epoch});
  }
  return owned;
}

Partitions without_epochs(const OwnedPartitions& owned) {
  Partitions partitions;
  for (const auto& [topic_id, of_topic] : owned) {
    auto& indexes = partitions[topic_id];
    for (const OwnedPartition& partition : of_topic) indexes.push_back(partition.index);
  }
  return partitions;
}

}  // namespace highwater::group
