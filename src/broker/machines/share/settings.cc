#include "broker/machines/share/settings.h"

#include <algorithm>
#include <optional>
#include <string>

#include "common/foundation/base/iso_duration.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/image.h"

namespace highwater::share {
namespace {

Settings::Bounds bounds_of(const configs::ConfigReader& config, const std::string& key) {
  return {config.integer("group.share.min." + key), config.integer("group.share.max." + key)};
}

std::int64_t bounded(std::string_view text, Settings::Bounds bounds, std::int64_t otherwise) {
  const std::optional<std::int64_t> value = configs::parse_integer(text);
  return value ? std::min(std::max(*value, bounds.lowest), bounds.highest) : otherwise;
}

void apply_reset(std::string_view text, GroupSettings& settings) {
  constexpr std::string_view by_duration = "by_duration:";
  if (text == "earliest") settings.reset = OffsetReset::earliest;
  if (!text.starts_with(by_duration)) return;
  settings.reset = OffsetReset::by_duration;
  settings.reset_age_ms = parse_iso_duration(text.substr(by_duration.size())).value_or(INT64_MAX);
}

}  // namespace

std::string_view text_of(const configs::ConfigMap& set, std::string_view key) {
  const auto found = set.find(key);
  return found == set.end() ? std::string_view() : configs::trim(found->second);
}

Settings share_settings(const configs::ConfigMap& broker) {
  const configs::ConfigReader config(configs::Scope::broker, broker);
  Settings settings;
  settings.defaults.lock_duration = Duration::from_ms(config.integer("group.share.record.lock.duration.ms"));
  settings.defaults.delivery_limit = config.integer("group.share.delivery.count.limit");
  settings.defaults.record_locks_max = config.integer("group.share.partition.max.record.locks");
  settings.lock_duration_ms = bounds_of(config, "record.lock.duration.ms");
  settings.delivery_limit = bounds_of(config, "delivery.count.limit");
  settings.record_locks = bounds_of(config, "partition.max.record.locks");
  settings.sessions_max = static_cast<std::size_t>(config.integer("group.share.max.share.sessions"));
  return settings;
}

GroupSettings settings_of_group(const Settings& settings, const metadata::MetadataImage& image,
                                std::string_view group) {
  GroupSettings own = settings.defaults;
  const metadata::ConfigValues& set = image.configs(metadata::ResourceType::group, group);
  if (set.empty()) return own;
  own.lock_duration = Duration::from_ms(
      bounded(text_of(set, "share.record.lock.duration.ms"), settings.lock_duration_ms, own.lock_duration.ms()));
  own.delivery_limit = bounded(text_of(set, "share.delivery.count.limit"), settings.delivery_limit, own.delivery_limit);
  own.record_locks_max =
      bounded(text_of(set, "share.partition.max.record.locks"), settings.record_locks, own.record_locks_max);
  own.renew_enabled = configs::parse_boolean(text_of(set, "share.renew.acknowledge.enable")).value_or(true);
  own.read_committed = text_of(set, "share.isolation.level") == "read_committed";
  apply_reset(text_of(set, "share.auto.offset.reset"), own);
  return own;
}

}  // namespace highwater::share
