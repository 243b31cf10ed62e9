// One number for all that an assignment depends on in the topics of a group: their ids, partitions and the racks of the
// replicas. Kafka keeps it in the group's record, so that any coordinator sees whether the topics changed since. The
// numbers are Kafka's: a group that moves between Kafka and us does not rebalance for that.
// Kafka: org.apache.kafka.coordinator.group.Utils.computeTopicHash, computeGroupHash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "common/machines/metadata/image.h"

namespace highwater::group {

std::int64_t topic_hash(const metadata::TopicImage& topic, const metadata::MetadataImage& image);

inline constexpr std::size_t topics_known_max = 100'000;

// Remembers the hashes of topics that have not changed since.
class TopicHashes {
 public:
  // `topics` are the keys of a map in name order; those that do not exist do not count.
  template <class Map>
  std::int64_t of_group(const Map& topics, const metadata::ImageHandle& image) {
    Sum sum;
    for (const auto& [name, unused] : topics) sum.add(find(name, image));
    return sum.result();
  }

 private:
  struct Known {
    metadata::ImageHandle image;  // keeps `topic` alive: a topic that changed has another address
    const metadata::TopicImage* topic = nullptr;
    std::int64_t hash = 0;
  };
  class Sum {
   public:
    void add(const Known* topic);
    std::int64_t result() const;

   private:
    std::string bytes_;
  };

  // Null when there is no such topic.
  const Known* find(const std::string& name, const metadata::ImageHandle& image);

  std::map<std::string, Known> known_;
};

}  // namespace highwater::group
