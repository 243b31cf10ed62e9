#include "connect/runtime/config/copy_topics.h"

#include <algorithm>

#include "common/foundation/base/whole_number.h"
#include "connect/runtime/config/capture_mode.h"
#include "serde/cdc/compaction.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t century_ms = 36'500 * day_ms;

bool has_retention(const kafka::NewTopic& topic) {
  return topic.settings.contains("retention.ms") || topic.settings.contains("retention.bytes");
}

}  // namespace

bool holds_copied_rows(const Config& own, const std::string& topic) {
  if (!own.flag(copy_key) || !own.has("topic.prefix")) return false;
  const std::string prefix = own.text("topic.prefix");
  return topic != prefix && topic != prefix + "." + own.text("topic.transaction") &&
         topic != own.text("topic.heartbeat.name") && topic != own.text("topic.heartbeat.prefix") + "." + prefix;
}

bool has_topic_for_each_table(const ConnectorConfig& config) {
  return config.own.flag(copy_key) && config.transforms.empty() && !config.own.flag("highwater.merged.tables");
}

void keep_all_events(kafka::NewTopic& topic) {
  if (has_retention(topic) || value_or_default(topic.settings, "cleanup.policy").contains("compact")) return;
  topic.settings["retention.ms"] = topic.settings["retention.bytes"] = "-1";
}

void bound_history(kafka::NewTopic& topic, RowKey key) {
  if (has_retention(topic) || topic.settings.contains("cleanup.policy")) return;
  keep_all_events(topic);
  // Kafka removes records on request only if the policy includes `delete`.
  topic.settings["cleanup.policy"] = key == RowKey::yes ? "compact,delete" : "delete";
  const auto history_ms = std::clamp<std::int64_t>(
      whole_number<std::int64_t>(value_or_default(topic.settings, cdc::history_setting)).value_or(default_history_ms),
      0, century_ms);
  topic.settings.emplace(cdc::history_setting, std::to_string(history_ms));
  // Only whole segments leave the disk.
  topic.settings.emplace("segment.ms", std::to_string(day_ms));
  topic.settings.emplace("max.compaction.lag.ms", std::to_string(history_ms + day_ms));
  // A reader needs the tombstones however long it was stopped. Kafka adds this to the time, so it must not overflow.
  topic.settings.emplace("delete.retention.ms", std::to_string(century_ms));
}

}  // namespace highwater::connect
