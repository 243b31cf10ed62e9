// Where on this node the machine lives that has a key: a group or a transactional id.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "broker/engine/coordination/state_partition.h"
#include "broker/engine/replication/replica_manager/partition_owner.h"
#include "broker/engine/routing/cores.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

struct StateHome {
  TopicPartition partition;
  CoreIndex core = 0;
  NodeId leader = no_node;
};

// Nothing when the topic that keeps such keys does not exist yet.
inline std::optional<StateHome> home_of(const Cores& cores, const metadata::MetadataImage& image,
                                        std::string_view state_topic, std::string_view key) {
  const metadata::TopicImage* topic = image.find_topic(state_topic);
  if (topic == nullptr || topic->partitions.empty()) return std::nullopt;
  const std::int32_t index = state_partition_of(key, static_cast<std::int32_t>(topic->partitions.size()));
  const metadata::PartitionImage* partition = topic->find_partition(index);
  return StateHome{
      {topic->id, index}, owner_of(cores, *topic, index), partition == nullptr ? no_node : partition->leader};
}

inline std::vector<StateHome> all_homes(const Cores& cores, const metadata::MetadataImage& image,
                                        std::string_view state_topic) {
  std::vector<StateHome> homes;
  const metadata::TopicImage* topic = image.find_topic(state_topic);
  if (topic == nullptr) return homes;
  for (const auto& [index, partition] : topic->partitions)
    homes.push_back({{topic->id, index}, owner_of(cores, *topic, index), partition.leader});
  return homes;
}

}  // namespace highwater::engine
