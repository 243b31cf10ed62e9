#include "broker/machines/share/dead_letter_route.h"

#include <fmt/format.h>

#include <utility>

#include "broker/machines/share/settings.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/dynamic_broker.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/features.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/topic_name.h"

namespace highwater::share {
namespace {

using metadata::ResourceType;

constexpr std::string_view topic_name_key = "errors.deadletterqueue.topic.name";
constexpr std::string_view manager_key = "group.share.dlq.manager.class.name";

// Resolves only the keys that matter here, so that no other can fail it.
configs::TopicSettings settings_of_topic(const metadata::ConfigValues& set, const configs::TopicSettings& defaults) {
  configs::ConfigMap own;
  for (const char* key : {"cleanup.policy", "errors.deadletterqueue.group.enable", "max.message.bytes"})
    if (const auto found = set.find(key); found != set.end()) own.insert(*found);
  return configs::resolve_topic_settings(defaults, own).value_or(defaults);
}

DeadLetterRoute waiting(DeadLetterObstacle obstacle, std::string explanation) {
  return {.action = DeadLetterRoute::Action::wait, .obstacle = obstacle, .explanation = std::move(explanation)};
}

}  // namespace

DeadLetterRules dead_letter_rules(const configs::ConfigMap& file, NodeId node, const metadata::MetadataImage& image) {
  const configs::ConfigMap for_all =
      configs::usable_dynamic_configs(image.configs(ResourceType::broker, ""), configs::BrokerLevel::all_brokers);
  const configs::ConfigMap for_node = configs::usable_dynamic_configs(
      image.configs(ResourceType::broker, std::to_string(node)), configs::BrokerLevel::one_broker);
  const configs::ConfigMap effective = configs::effective_broker_configs({file, for_all, for_node});
  const configs::ConfigReader config(configs::Scope::broker, effective);
  const auto if_set = [&config](std::string_view key) { return config.is_set(key) ? config.int32(key) : -1; };
  const std::string manager = config.text(manager_key);
  return {.prefix = config.text("errors.deadletterqueue.topic.name.prefix"),
          .creates_topics = config.boolean("errors.deadletterqueue.auto.create.topics.enable"),
          .is_switched_off = manager.empty() || manager == "org.apache.kafka.server.share.dlq.NoOpShareGroupDLQManager",
          .topic_defaults = configs::topic_defaults(effective).value_or(configs::TopicSettings()),
          .partitions = if_set("num.partitions"),
          .replication_factor = static_cast<std::int16_t>(if_set("default.replication.factor"))};
}

std::string_view dead_letter_topic_of(const metadata::MetadataImage& image, std::string_view group) {
  return text_of(image.configs(ResourceType::group, group), topic_name_key);
}

bool has_dead_letter_topic(const metadata::MetadataImage& image, std::string_view group) {
  return metadata::has_dead_letter_topics(image.feature_level(metadata::share_version_feature)) &&
         !dead_letter_topic_of(image, group).empty();
}

DeadLetterRoute route_dead_letters(const metadata::MetadataImage& image, const DeadLetterRules& rules,
                                   std::string_view group, std::int32_t source_partition) {
  const metadata::ConfigValues& of_group = image.configs(ResourceType::group, group);
  const std::string name(text_of(of_group, topic_name_key));
  if (name.empty()) return {.explanation = fmt::format("{} was cleared.", topic_name_key)};
  if (rules.is_switched_off) return {.explanation = fmt::format("{} disables them.", manager_key)};
  if (const std::string problem = api::topic_name_problem(name); !problem.empty())
    return waiting(DeadLetterObstacle::invalid_name, printable(problem) + '.');
  if (name.starts_with("__"))
    return waiting(DeadLetterObstacle::invalid_name,
                   fmt::format("The topic name {} is reserved for internal topics.", name));
  if (!name.starts_with(rules.prefix))
    return waiting(
        DeadLetterObstacle::invalid_name,
        fmt::format("The topic name {} does not begin with {}, the value of errors.deadletterqueue.topic.name.prefix.",
                    name, rules.prefix));
  const metadata::TopicImage* topic = image.find_topic(name);
  if (topic == nullptr && rules.creates_topics) return {.action = DeadLetterRoute::Action::create_topic, .topic = name};
  if (topic == nullptr || topic->partitions.size() == 0)
    return waiting(
        DeadLetterObstacle::topic_missing,
        fmt::format("The topic {} does not exist. Create it with errors.deadletterqueue.group.enable=true.", name));
  const configs::TopicSettings settings =
      settings_of_topic(image.configs(ResourceType::topic, name), rules.topic_defaults);
  if (!settings.takes_dead_letters)
    return waiting(DeadLetterObstacle::topic_not_enabled,
                   fmt::format("The topic {} needs errors.deadletterqueue.group.enable=true.", name));
  const std::int32_t index = source_partition % static_cast<std::int32_t>(topic->partitions.size());
  const metadata::PartitionImage* partition = topic->find_partition(index);
  if (partition == nullptr || partition->leader == no_node)
    return waiting(DeadLetterObstacle::produce_failed, fmt::format("{}-{} has no leader.", name, index));
  const std::string_view copies = text_of(of_group, "errors.deadletterqueue.copy.record.enable");
  return {.action = DeadLetterRoute::Action::write,
          .topic = name,
          .partition = {topic->id, index},
          .leader = partition->leader,
          .batch_bytes_max = static_cast<std::size_t>(settings.max_message_bytes),
          .copies_records = configs::parse_boolean(copies).value_or(false),
          .is_compacted = settings.cleanup_compact};
}

}  // namespace highwater::share
