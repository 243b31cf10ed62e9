// Kafka: UnifiedLog.isRemoteLogEnabled.
#pragma once

#include <string_view>

#include "broker/machines/tiering/metadata_records.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::engine {

// False for the topics that brokers load from their own disks. remote.storage.enable has no effect on them.
constexpr bool is_tierable(std::string_view topic) {
  return !api::is_internal_topic(topic) && topic != tiering::metadata_topic;
}

inline bool is_set(const metadata::ConfigValues& values, std::string_view key) {
  const auto value = values.find(key);
  return value != values.end() && configs::parse_boolean(value->second).value_or(false);
}

inline bool is_tiered_in(const metadata::MetadataImage& image, const Uuid& topic_id) {
  const metadata::TopicImage* topic = image.find_topic(topic_id);
  return topic != nullptr && is_tierable(topic->name) &&
         is_set(image.configs(metadata::ResourceType::topic, topic->name), "remote.storage.enable");
}

}  // namespace highwater::engine
