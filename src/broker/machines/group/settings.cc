#include "broker/machines/group/settings.h"

#include <algorithm>

#include "common/machines/configs/config_table.h"
#include "common/machines/configs/values.h"

namespace highwater::group {
namespace {

using configs::ConfigReader;

Duration from_ms(std::int64_t ms) { return {ms > INT64_MAX / 1'000'000 ? INT64_MAX : ms * 1'000'000}; }

Duration ms_of(const ConfigReader& config, std::string_view key) { return from_ms(config.integer(key)); }

MigrationPolicy policy_of(std::string text) {
  std::ranges::transform(text, text.begin(), [](char c) { return c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c; });
  if (text == "DISABLED") return MigrationPolicy::disabled;
  if (text == "UPGRADE") return MigrationPolicy::upgrade;
  if (text == "DOWNGRADE") return MigrationPolicy::downgrade;
  return MigrationPolicy::bidirectional;
}

// Kafka takes the classes of its own assignors for their names.
std::string assignor_of(const std::string& text) {
  constexpr std::string_view package = "org.apache.kafka.coordinator.group.assignor.";
  if (text == std::string(package) + "UniformAssignor") return "uniform";
  if (text == std::string(package) + "RangeAssignor") return "range";
  return text;
}

GroupTimeSettings time_settings(const ConfigReader& config, const std::string& prefix) {
  const auto times = [&](const std::string& start) {
    return GroupTimes{ms_of(config, start + "session.timeout.ms"), ms_of(config, start + "heartbeat.interval.ms"),
                      ms_of(config, start + "assignment.interval.ms")};
  };
  return {times(prefix), times(prefix + "min."), times(prefix + "max.")};
}

void fill_consumer(GroupSettings& settings, const ConfigReader& config) {
  settings.consumer = time_settings(config, "group.consumer.");
  settings.consumer_size_max = config.int32("group.consumer.max.size");
  settings.assignors.clear();
  for (const std::string& name : config.list("group.consumer.assignors"))
    settings.assignors.push_back(assignor_of(name));
  settings.migration = policy_of(config.text("group.consumer.migration.policy"));
  settings.regex_refresh_interval = ms_of(config, "group.consumer.regex.refresh.interval.ms");
}

void fill_streams(GroupSettings::Streams& streams, const ConfigReader& config) {
  streams.times = time_settings(config, "group.streams.");
  streams.size_max = config.int32("group.streams.max.size");
  streams.standby_replicas = config.int32("group.streams.num.standby.replicas");
  streams.standby_replicas_max = config.int32("group.streams.max.standby.replicas");
  streams.initial_delay = ms_of(config, "group.streams.initial.rebalance.delay.ms");
  streams.rack_tags = config.list("group.streams.rack.aware.assignment.tags");
  if (config.is_set("group.streams.num.warmup.replicas"))
    streams.warmup.replicas = config.int32("group.streams.num.warmup.replicas");
  streams.warmup.acceptable_lag = config.integer("group.streams.acceptable.recovery.lag");
  streams.warmup.offset_interval = ms_of(config, "group.streams.task.offset.interval.ms");
  streams.warmup_replicas_max = config.int32("group.streams.max.warmup.replicas");
  streams.offset_interval_min = ms_of(config, "group.streams.min.task.offset.interval.ms");
}

// One value that was set for a group; a text that is no number, which only a foreign log can bring, does not count.
void override_with(const metadata::ConfigValues& set, std::string_view key, Duration min, Duration max,
                   Duration& value) {
  const auto found = set.find(key);
  if (found == set.end()) return;
  if (const auto ms = configs::parse_integer(found->second)) value = std::max(min, std::min(max, from_ms(*ms)));
}

template <class Count>
void override_count(const metadata::ConfigValues& set, std::string_view key, Count max, Count& value) {
  const auto found = set.find(key);
  if (found == set.end()) return;
  if (const auto count = configs::parse_integer(found->second))
    value = static_cast<Count>(std::clamp<std::int64_t>(*count, 0, max));
}

}  // namespace

GroupSettings group_settings(const configs::ConfigMap& broker) {
  const ConfigReader config(configs::Scope::broker, broker);
  GroupSettings settings;
  settings.session_timeout_min = ms_of(config, "group.min.session.timeout.ms");
  settings.session_timeout_max = ms_of(config, "group.max.session.timeout.ms");
  settings.initial_rebalance_delay = ms_of(config, "group.initial.rebalance.delay.ms");
  settings.classic_size_max = config.int32("group.max.size");
  fill_consumer(settings, config);
  settings.share = {time_settings(config, "group.share."), config.int32("group.share.max.size"),
                    ms_of(config, "group.share.initialize.retry.interval.ms")};
  fill_streams(settings.streams, config);
  settings.offset_metadata_bytes_max = config.int32("offset.metadata.max.bytes");
  settings.offsets_retention = from_ms(config.integer("offsets.retention.minutes") * 60'000);
  settings.offsets_retention_check_interval = ms_of(config, "offsets.retention.check.interval.ms");
  return settings;
}

GroupTimes group_times(const GroupTimeSettings& settings, std::string_view kind, const metadata::MetadataImage& image,
                       std::string_view group) {
  GroupTimes times = settings.defaults;
  const metadata::ConfigValues& set = image.configs(metadata::ResourceType::group, group);
  if (set.empty()) return times;
  const auto apply = [&](const char* key, Duration GroupTimes::* field) {
    override_with(set, std::string(kind) + key, settings.min.*field, settings.max.*field, times.*field);
  };
  apply(".session.timeout.ms", &GroupTimes::session_timeout);
  apply(".heartbeat.interval.ms", &GroupTimes::heartbeat_interval);
  apply(".assignment.interval.ms", &GroupTimes::assignment_interval);
  return times;
}

StreamsGroupSettings streams_group_settings(const GroupSettings& settings, const metadata::MetadataImage& image,
                                            std::string_view group) {
  const GroupSettings::Streams& broker = settings.streams;
  StreamsGroupSettings result{group_times(broker.times, "streams", image, group),
                              broker.standby_replicas,
                              broker.initial_delay,
                              broker.rack_tags,
                              broker.warmup,
                              std::nullopt};
  const metadata::ConfigValues& set = image.configs(metadata::ResourceType::group, group);
  override_with(set, "streams.initial.rebalance.delay.ms", {}, Duration::from_ms(INT32_MAX), result.initial_delay);
  override_with(set, "streams.task.offset.interval.ms", broker.offset_interval_min, Duration::from_ms(INT32_MAX),
                result.warmup.offset_interval);
  override_count(set, "streams.num.standby.replicas", broker.standby_replicas_max, result.standby_replicas);
  override_count(set, "streams.num.warmup.replicas", broker.warmup_replicas_max, result.warmup.replicas);
  override_count<std::int64_t>(set, "streams.acceptable.recovery.lag", INT64_MAX, result.warmup.acceptable_lag);
  if (const auto found = set.find("streams.rack.aware.assignment.tags"); found != set.end())
    result.rack_tags = configs::parse_list(found->second);
  if (const auto found = set.find("streams.assignor.name"); found != set.end())
    result.assignor = std::string(configs::trim(found->second));
  return result;
}

}  // namespace highwater::group
