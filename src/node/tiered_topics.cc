#include "node/tiered_topics.h"

#include <fmt/format.h>

#include <algorithm>

#include "machines/configs/values.h"

namespace highwater::node {

Result<void> check_not_tiered(const metadata::MetadataImage& image, const metadata::TopicImage& topic, NodeId broker) {
  const metadata::ConfigValues& values = image.configs(metadata::ResourceType::topic, topic.name);
  const auto enabled = values.find("remote.storage.enable");
  if (enabled == values.end() || !configs::parse_boolean(enabled->second).value_or(false)) return {};
  for (const auto& [index, partition] : topic.partitions)
    if (std::ranges::count(partition.replicas, broker) > 0)
      return failure(fmt::format(
          "topic {} has remote.storage.enable=true and a replica on broker {}, but Highwater has no tiered storage: "
          "reassign the topic to Apache Kafka brokers, or run Apache Kafka on this node",
          topic.name, broker));
  return {};
}

Result<void> check_no_tiered_replicas(const metadata::MetadataImage& image, NodeId broker) {
  for (const auto& [id, topic] : image.topics_by_id())
    if (auto checked = check_not_tiered(image, topic, broker); !checked) return checked;
  return {};
}

}  // namespace highwater::node
