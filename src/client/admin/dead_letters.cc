#include "client/admin/dead_letters.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/admin/configs.h"
#include "client/admin/nodes.h"
#include "common/protocol/api/topic_name.h"

namespace highwater::client::admin {
namespace {

constexpr std::int16_t share_version_with_dead_letters = 2;

std::optional<std::string> config_value(const ConfigEntries& entries, std::string_view key) {
  const auto found = std::ranges::find(entries, key, &ConfigEntry::name);
  return found == entries.end() ? std::nullopt : found->value;
}

io::Task<Result<ConfigEntries>> describe_broker_rules(Client client) {
  const Result<ClusterDescription> cluster = co_await describe_cluster(client);
  if (!cluster) co_return std::unexpected(cluster.error());
  if (cluster->nodes.empty()) co_return ConfigEntries{};
  const ConfigResource broker{ConfigKind::broker, std::to_string(cluster->nodes.front().id)};
  const ConfigQuery query{.keys = {std::string(dead_letter_prefix_key), std::string(dead_letter_creation_key)}};
  Result<ConfigEntries> rules = co_await describe_config(client, broker, query);
  co_return rules;
}

}  // namespace

std::string DeadLetterSetup::problem() const {
  if (topic.empty()) return {};
  if (!api::topic_name_problem(topic).empty())
    return fmt::format("'{}' is not a valid topic name; use at most {} ASCII letters, digits, '.', '_' and '-'", topic,
                       api::topic_name_length_max);
  if (share_version && *share_version < share_version_with_dead_letters)
    return fmt::format(
        "share.version is {}; once all nodes support the features of Kafka 4.4, run kafka-features upgrade --feature "
        "share.version={}",
        *share_version, share_version_with_dead_letters);
  if (prefix && !topic.starts_with(*prefix))
    return fmt::format("the name {} does not begin with '{}', the prefix required by the broker setting {}", topic,
                       *prefix, dead_letter_prefix_key);
  if (topic_exists == false && creates_topics == false)
    return fmt::format("topic {} does not exist; create the topic, and set its topic config {}=true", topic,
                       dead_letter_enable_key);
  if (topic_exists == true && topic_is_enabled == false)
    return fmt::format("topic {} needs {}=true", topic, dead_letter_enable_key);
  return {};
}

io::Task<DeadLetterSetup> describe_dead_letter_topic(Client client, std::string topic) {
  DeadLetterSetup setup{.topic = topic};
  if (topic.empty()) co_return setup;
  Result<NodeVersions> versions = co_await describe_versions(client);
  if (versions) setup.share_version = versions->finalized_features["share.version"];
  const Result<ConfigEntries> rules = co_await describe_broker_rules(client);
  if (rules) {
    setup.prefix = config_value(*rules, dead_letter_prefix_key);
    setup.creates_topics = config_value(*rules, dead_letter_creation_key) == "true";
  }
  const ConfigResource resource{ConfigKind::topic, std::move(topic)};
  const ConfigQuery query{.keys = {std::string(dead_letter_enable_key)}};
  const Result<ConfigEntries> settings = co_await describe_config(client, resource, query);
  if (settings || settings.error().is(api::ErrorCode::unknown_topic_or_partition)) {
    setup.topic_exists = settings.has_value();
    setup.topic_is_enabled = settings && config_value(*settings, dead_letter_enable_key) == "true";
  }
  co_return setup;
}

io::Task<Result<DeadLetterSetup>> describe_dead_letters(Client client, std::string group) {
  const ConfigResource resource{ConfigKind::group, std::move(group)};
  const ConfigQuery query{.keys = {std::string(dead_letter_topic_key)}};
  const Result<ConfigEntries> settings = co_await describe_config(client, resource, query);
  if (!settings) co_return std::unexpected(settings.error());
  const std::string topic = config_value(*settings, dead_letter_topic_key).value_or("");
  DeadLetterSetup setup = co_await describe_dead_letter_topic(client, topic);
  co_return setup;
}

}  // namespace highwater::client::admin
