#include "service/topic_log/topic_setup.h"

#include <fmt/format.h>

#include <utility>

#include "common/protocol/api/error_code.h"

namespace highwater::services {
namespace {

kafka::Config required_settings(const TopicLogOptions& options) {
  if (options.retention == TopicLogOptions::Retention::compact) return {{"cleanup.policy", "compact"}};
  return {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}};
}

}  // namespace

std::optional<std::string> check_log_topic(const TopicLogOptions& options, const kafka::TopicFacts& topic,
                                           const kafka::Settings& settings) {
  if (options.needs_total_order && topic.partitions.size() != 1)
    return fmt::format("Topic {} has {} partitions, but must have exactly one", options.topic, topic.partitions.size());
  for (const auto& [key, required] : required_settings(options)) {
    const auto found = settings.find(key);
    const std::string actual = found == settings.end() ? required : found->second.value.value_or(required);
    if (actual != required)
      return fmt::format("Topic {0} has {1}={2}, so it could lose state: set {1}={3}", options.topic, key, actual,
                         required);
  }
  return std::nullopt;
}

kafka::Result<void> create_log_topic(kafka::Admin& admin, const TopicLogOptions& options, const Logger& log) {
  kafka::NewTopic topic{.name = options.topic,
                        .partitions = options.needs_total_order ? 1 : options.partitions,
                        .replicas = options.replicas,
                        .settings = required_settings(options)};
  topic.settings.insert(options.topic_config.begin(), options.topic_config.end());
  kafka::Result<void> created = admin.create_topic(topic);
  const auto failed_with = [&](api::ErrorCode code) {
    return !created && created.error().code == api::wire_code(code);
  };
  if (failed_with(api::ErrorCode::invalid_replication_factor) && topic.replicas) {
    const auto cluster = admin.describe_cluster();
    if (cluster && !cluster->brokers.empty() && std::cmp_less(cluster->brokers.size(), *topic.replicas)) {
      log.warn("Creating topic {} with {} replicas instead of {}, because the cluster has no more brokers", topic.name,
               cluster->brokers.size(), *topic.replicas);
      topic.replicas = static_cast<std::int16_t>(cluster->brokers.size());
      created = admin.create_topic(topic);
    }
  }
  if (created) log.info("Created topic {}", topic.name);
  if (failed_with(api::ErrorCode::topic_already_exists)) return {};
  return created;
}

}  // namespace highwater::services
