#include "connect/runtime/cluster/copy_check.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "connect/runtime/config/capture_mode.h"

namespace highwater::connect {
namespace {

constexpr std::size_t max_checked_topics = 1000;

// One of those below the connector's prefix; empty if there is none, or if Kafka does not tell.
std::string find_compacted_topic(const TaskEnvironment& environment, const ConnectorConfig& parsed) {
  auto admin = open_task_admin(parsed.admin, environment.runtime, probe_timeout);
  if (!admin) return "";
  const std::string prefix = parsed.own.text("topic.prefix") + ".";
  std::set<std::string> topics;
  for (const std::string& topic : admin->list_topics().value_or(std::vector<std::string>()))
    if (topic.starts_with(prefix) && topic.find('.', prefix.size()) != std::string::npos &&
        topics.size() < max_checked_topics)
      topics.insert(topic);
  if (topics.empty()) return "";
  for (auto& [topic, settings] : admin->describe_settings_of(kafka::Owner::topic, topics))
    if (settings && (*settings)["cleanup.policy"].value.value_or("").contains("compact")) return topic;
  return "";
}

}  // namespace

void add_copy_risks(const TaskEnvironment& environment, ConnectorConfig& parsed) {
  if (parsed.type->is_sink() || !parsed.own.flag(copy_key)) return;
  std::string risks;
  for (const TransformConfig& step : parsed.transforms)
    if (const std::string_view name = step.transform.type->name;
        name.ends_with(".ExtractNewRecordState") || name.ends_with(".UnwrapFromEnvelope"))
      risks +=
          fmt::format(" The transform {} drops them; remove it, or let the consumers flatten the events.", step.alias);
  const auto compacts = [](const TopicRule& rule) {
    return value_or_default(rule.topic.settings, "cleanup.policy").contains("compact");
  };
  if (std::ranges::any_of(parsed.topic_rules, compacts))
    risks +=
        " The topic.creation settings create compacted topics, which reject these events because their key is null; "
        "use cleanup.policy=delete.";
  // A team's user may have no right to see the topics.
  if (const std::string topic = parsed.is_restricted ? "" : find_compacted_topic(environment, parsed); !topic.empty())
    risks += fmt::format(
        " The topic {} is compacted, and rejects these events because their key is null; use cleanup.policy=delete.",
        topic);
  if (risks.empty()) return;
  std::string& message = (parsed.errors.contains(copy_key) ? parsed.errors : parsed.warnings)[copy_key];
  message += fmt::format(
      "{}In copy mode, the connector needs truncate events to keep each sink's target table equal to its source "
      "table.{}",
      message.empty() ? "" : ". ", parsed.secrets.redact(risks));
}

}  // namespace highwater::connect
