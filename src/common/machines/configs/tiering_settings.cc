#include "common/machines/configs/tiering_settings.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/machines/configs/plugin_settings.h"
#include "common/machines/configs/values.h"

namespace highwater::configs {
namespace {

constexpr std::string_view enable_key = "remote.log.storage.system.enable";

std::string_view written(const ConfigMap& broker, std::string_view key) {
  const auto found = broker.find(key);
  return found == broker.end() ? std::string_view() : trim(found->second);
}

Duration milliseconds(const ConfigReader& config, std::string_view key) {
  constexpr std::int64_t ten_years = std::int64_t{3650} * 86'400'000;
  return Duration::from_ms(std::min(config.integer(key), ten_years));
}

RemoteQuotaSettings quota(const ConfigReader& config, std::string_view kind) {
  const std::string prefix = fmt::format("remote.log.manager.{}.", kind);
  return {config.integer(prefix + "max.bytes.per.second"), config.int32(prefix + "quota.window.num"),
          Duration::from_seconds(config.integer(prefix + "quota.window.size.seconds"))};
}

}  // namespace

bool has_tiered_storage(const ConfigMap& broker) {
  return parse_boolean(written(broker, enable_key)).value_or(false) || !written(broker, remote_url_key).empty();
}

Result<TieringSettings, KeyFailure> resolve_tiering_settings(const ConfigMap& broker) {
  for (const auto& [name, value] : broker)
    if (const ConfigKey* key = find_config(Scope::broker, name))
      if (const auto checked = check_value(*key, value); !checked) return key_failure(name, checked.error());
  const ConfigReader config(Scope::broker, broker);
  TieringSettings settings;
  settings.task_interval = milliseconds(config, "remote.log.manager.task.interval.ms");
  if (const Duration interval = milliseconds(config, "highwater.remote.upload.interval.ms"); interval > Duration{}) {
    settings.upload_interval = interval;
    settings.task_interval = std::min(settings.task_interval, Duration{interval.nanoseconds / 10});
  }
  settings.retry_backoff = milliseconds(config, "remote.log.manager.task.retry.backoff.ms");
  settings.retry_backoff_max = milliseconds(config, "remote.log.manager.task.retry.backoff.max.ms");
  settings.retry_jitter = parse_double(config.text("remote.log.manager.task.retry.jitter")).value_or(0);
  settings.custom_metadata_max_bytes = config.int32("remote.log.metadata.custom.metadata.max.bytes");
  settings.reader_max_pending = config.int32("remote.log.reader.max.pending.tasks");
  settings.copier_threads = config.int32("remote.log.manager.copier.thread.pool.size");
  settings.expiration_threads = config.int32("remote.log.manager.expiration.thread.pool.size");
  settings.reader_threads = config.int32("remote.log.reader.threads");
  settings.copy_quota = quota(config, "copy");
  settings.fetch_quota = quota(config, "fetch");
  settings.fetch_max_wait = milliseconds(config, "remote.fetch.max.wait.ms");
  settings.list_offsets_timeout = milliseconds(config, "remote.list.offsets.request.timeout.ms");
  if (!has_tiered_storage(broker)) return settings;
  if (config.is_set(enable_key) && !config.boolean(enable_key))
    return key_failure(remote_url_key,
                       {fmt::format("{} is set, but {} is false: remove one of them", remote_url_key, enable_key)});
  // A controller needs only the switch, for its rules on topics.
  if (config.list("process.roles") == std::vector<std::string>{"controller"}) return settings;
  settings.is_enabled = true;
  auto read = read_plugin_settings(broker, settings);
  if (read) return settings;
  if (!broker.contains(read.error().key))
    read.error().key = broker.contains(remote_url_key) ? remote_url_key : enable_key;
  return std::unexpected(std::move(read).error());
}

}  // namespace highwater::configs
