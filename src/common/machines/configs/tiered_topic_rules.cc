#include "common/machines/configs/tiered_topic_rules.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {
namespace {

Result<void> check_read_only(std::string_view unit, std::int64_t local, std::int64_t whole) {
  if (local == -2 || local == whole) return {};
  return failure(
      fmt::format("When `remote.log.copy.disable` is set to true, the `local.retention.{0}` and `retention.{0}` must "
                  "be set to the identical value because there will be no more logs copied to the remote storage.",
                  unit));
}

Result<void> check_lag(std::string_view prefix, std::string_view unit, std::int64_t lag, std::int64_t local_retention) {
  if (local_retention < 0 || lag <= local_retention) return {};
  return failure(
      fmt::format("Invalid value {0} for configuration {1}remote.copy.lag.{2}: Value must not exceed "
                  "{1}local.retention.{2} (effective value: {3})",
                  lag, prefix, unit, local_retention));
}

}  // namespace

Result<void> check_copy_lag(const TopicSettings& topic, std::string_view prefix) {
  HW_TRY(check_lag(prefix, "bytes", topic.remote_copy_lag_bytes,
                   topic.local_retention_bytes == -2 ? topic.retention_bytes : topic.local_retention_bytes));
  return check_lag(prefix, "ms", topic.remote_copy_lag_ms,
                   topic.local_retention_ms == -2 ? topic.retention_ms : topic.local_retention_ms);
}

Result<void> check_local_retention(const LocalRetention& retention) {
  const auto& [key, local, whole_key, whole] = retention;
  if (whole < 0 || local == -2) return {};
  if (local == -1)
    return failure(fmt::format("Invalid value {} for configuration {}: Value must not be -1 as {} value is set as {}.",
                               local, key, whole_key, whole));
  if (local > whole)
    return failure(
        fmt::format("Invalid value {} for configuration {}: Value must not be more than {} property value: {}", local,
                    key, whole_key, whole));
  return {};
}

Result<void> check_local_retention(const TopicSettings& topic) {
  HW_TRY(check_local_retention(
      {"local.retention.bytes", topic.local_retention_bytes, "retention.bytes", topic.retention_bytes}));
  return check_local_retention({"local.retention.ms", topic.local_retention_ms, "retention.ms", topic.retention_ms});
}

Result<void> validate_topic_on_server(const TopicSettings& defaults, const ConfigMap& overrides,
                                      const ConfigMap& broker) {
  HW_TRY(validate_topic_configs(defaults, overrides));
  const ConfigReader config(Scope::topic, overrides);
  if (!config.boolean("remote.storage.enable")) return {};
  if (!has_tiered_storage(broker))
    return failure(
        "Tiered Storage functionality is disabled in the broker. Topic cannot be configured with remote log storage.");
  HW_ASSIGN(const TopicSettings topic, resolve_topic_settings(defaults, overrides));
  if (topic.cleanup_compact)
    return failure(
        "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.");
  HW_TRY(check_local_retention(topic));
  HW_TRY(check_copy_lag(topic, ""));
  if (!config.boolean("remote.log.copy.disable")) return {};
  HW_TRY(check_read_only("bytes", topic.local_retention_bytes, topic.retention_bytes));
  return check_read_only("ms", topic.local_retention_ms, topic.retention_ms);
}

}  // namespace highwater::configs
