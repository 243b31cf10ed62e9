#include "connect/runtime/config/internal_topics.h"

namespace highwater::connect {
namespace {

// `kind` is config, offset or status. Without `partitions`, the topic has one.
services::TopicLogOptions read_internal_topic(services::Settings& settings, const std::string& kind,
                                              const char* default_name, std::optional<std::int32_t> partitions) {
  const std::string prefix = kind + ".storage.";
  services::TopicLogOptions options{.topic = settings.text(prefix + "topic", default_name),
                                    .needs_total_order = !partitions};
  if (options.topic.empty()) settings.reject(prefix + "topic", "it must not be empty");
  if (const auto replicas = settings.integer(prefix + "replication.factor", 3, -1, INT16_MAX); replicas > 0)
    options.replicas = static_cast<std::int16_t>(replicas);
  if (partitions)
    if (const auto count = settings.integer(prefix + "partitions", *partitions, -1); count > 0)
      options.partitions = static_cast<std::int32_t>(count);
  for (const auto& [key, value] : settings.all()) {
    const std::string name = key.starts_with(prefix) ? key.substr(prefix.size()) : "";
    const bool is_topic_key =
        name.contains('.') && name != "replication.factor" && name != "cleanup.policy" && name != "file.filename";
    if (is_topic_key) options.topic_config[name] = settings.text(key);
  }
  return options;
}

}  // namespace

InternalTopics read_internal_topics(services::Settings& settings) {
  InternalTopics topics{.config = read_internal_topic(settings, "config", "connect-configs", std::nullopt),
                        .offset = read_internal_topic(settings, "offset", "connect-offsets", 25),
                        .status = read_internal_topic(settings, "status", "connect-status", 5)};
  const std::string& offsets = topics.offset.topic;
  if (topics.config.topic == offsets || topics.status.topic == offsets || topics.config.topic == topics.status.topic)
    settings.reject("config.storage.topic", "the config, offset and status topics must differ");
  return topics;
}

}  // namespace highwater::connect
