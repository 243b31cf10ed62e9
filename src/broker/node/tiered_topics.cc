#include "broker/node/tiered_topics.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/engine/remote/tiering/tierable.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::node {

Result<void> check_not_tiered(const metadata::MetadataImage& image, const metadata::TopicImage& topic, NodeId broker) {
  const metadata::ConfigValues& values = image.configs(metadata::ResourceType::topic, topic.name);
  const auto enabled = values.find("remote.storage.enable");
  if (enabled == values.end() || !configs::parse_boolean(enabled->second).value_or(false)) return {};
  if (!engine::is_tierable(topic.name)) return {};
  for (const auto& [index, partition] : topic.partitions)
    if (std::ranges::count(partition.replicas, broker) > 0)
      return failure(fmt::format(
          "topic {} has remote.storage.enable=true and a replica on broker {}, which has no tiered storage: give that "
          "broker the remote.log.* and rsm.config.* keys of the other brokers, or their highwater.remote.storage.url",
          topic.name, broker));
  return {};
}

Result<void> check_no_tiered_replicas(const metadata::MetadataImage& image, const configs::BrokerSettings& broker) {
  if (configs::has_tiered_storage(broker.text)) return {};
  for (const auto& [id, topic] : image.topics_by_id())
    if (auto checked = check_not_tiered(image, topic, broker.node_id); !checked) return checked;
  return {};
}

}  // namespace highwater::node
