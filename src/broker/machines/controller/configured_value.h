// Looks up a topic's setting among the dynamic configurations of the metadata image.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/machines/metadata/image.h"

namespace highwater::controller {

struct TopicKey {
  std::string_view topic;
  NodeId node;
  std::string_view key;
};

// A value that was set for the topic, for this node, or for all brokers; empty when none was.
inline std::optional<std::string_view> configured_value(const metadata::MetadataImage& image, const TopicKey& asked) {
  using metadata::ResourceType;
  for (const auto* values :
       {&image.configs(ResourceType::topic, asked.topic),
        &image.configs(ResourceType::broker, std::to_string(asked.node)), &image.configs(ResourceType::broker, "")}) {
    if (const auto found = values->find(asked.key); found != values->end()) return found->second;
  }
  return std::nullopt;
}

}  // namespace highwater::controller
