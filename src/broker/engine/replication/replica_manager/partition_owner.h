// Maps partitions to cores, round-robin in creation order. All cores agree because the topic's number is part of the
// shared metadata image.
#pragma once

#include "broker/engine/routing/cores.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

inline CoreIndex owner_of(const Cores& cores, const metadata::TopicImage& topic, std::int32_t index) {
  return cores.owner(topic.number + static_cast<std::uint32_t>(index));
}

// Unknown topics are hashed: any core can reject their requests, and their leftover folders need an owner.
inline CoreIndex owner_of(const Cores& cores, const metadata::MetadataImage& image, const TopicPartition& partition) {
  if (cores.count() == 1) return 0;
  const metadata::TopicImage* topic = image.find_topic(partition.topic_id);
  if (topic != nullptr) return owner_of(cores, *topic, partition.index);
  return cores.owner(static_cast<std::uint32_t>(Cores::spread(partition, cores.owner_count())));
}

}  // namespace highwater::engine
