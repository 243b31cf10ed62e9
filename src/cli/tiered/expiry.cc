#include "cli/tiered/expiry.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "client/admin/configs.h"
#include "common/foundation/base/try.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::tools::tiered {
namespace {

configs::ConfigMap values_of(const admin::ConfigEntries& entries) {
  configs::ConfigMap values;
  for (const admin::ConfigEntry& entry : entries)
    if (entry.value.has_value()) values[entry.name] = *entry.value;
  return values;
}

// Kafka's own, if the user may not describe a broker.
Result<configs::TopicSettings> default_retention(Session& session) {
  const auto metadata = session.wait(admin::fetch_metadata(session.admin(), admin::TopicNames()));
  if (!metadata || metadata->brokers.empty()) return configs::TopicSettings();
  const admin::ConfigResource broker{admin::ConfigKind::broker, std::to_string(metadata->brokers.front().id)};
  const admin::ConfigQuery query{{"log.cleanup.policy", "log.retention.bytes", "log.retention.hours",
                                  "log.retention.minutes", "log.retention.ms"}};
  const auto entries = session.wait(admin::describe_config(session.admin(), broker, query));
  return configs::topic_defaults(values_of(entries.value_or(admin::ConfigEntries())));
}

Result<configs::TopicSettings> retention_of(Session& session, const std::string& topic,
                                            const configs::ConfigMap* new_settings) {
  const admin::ConfigQuery query{{"cleanup.policy", "retention.bytes", "retention.ms"}};
  if (new_settings == nullptr) {
    const admin::ConfigResource resource{admin::ConfigKind::topic, topic};
    HW_ASSIGN(
        const admin::ConfigEntries entries,
        as_result(session.call("describeConfigs", admin::describe_config(session.admin(), resource, query), topic)));
    return configs::resolve_topic_settings({}, values_of(entries));
  }
  configs::ConfigMap own;
  for (const std::string& key : query.keys)
    if (new_settings->contains(key)) own[key] = new_settings->at(key);
  HW_ASSIGN(const configs::TopicSettings defaults, default_retention(session));
  return configs::resolve_topic_settings(defaults, own);
}

}  // namespace

Result<std::optional<std::string>> find_expiry(Session& session, const std::string& topic,
                                               const configs::ConfigMap* new_settings,
                                               std::span<const RestoredRecords> partitions) {
  HW_ASSIGN(const configs::TopicSettings settings, retention_of(session, topic, new_settings));
  if (!settings.cleanup_delete) return std::nullopt;
  const std::int64_t now_ms = session.reactor().wall_now().ms;
  for (const RestoredRecords& records : partitions) {
    const bool is_too_old =
        settings.retention_ms >= 0 && records.oldest_ms >= 0 && now_ms - records.oldest_ms > settings.retention_ms;
    if (!is_too_old && (settings.retention_bytes < 0 || records.bytes <= settings.retention_bytes)) continue;
    const char* key = is_too_old ? "retention.ms" : "retention.bytes";
    const std::string remedy = new_settings != nullptr ? std::string("add --set")
                                                       : fmt::format("first run: highwater topic alter {} -c", topic);
    return fmt::format(
        "retention would delete restored records again, because those of {}-{} exceed {}={}. To let them expire, add "
        "--accept-expiry. To keep them, {} {}=-1",
        topic, records.partition, key, is_too_old ? settings.retention_ms : settings.retention_bytes, remedy, key);
  }
  return std::nullopt;
}

}  // namespace highwater::tools::tiered
