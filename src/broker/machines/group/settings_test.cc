#include "broker/machines/group/settings.h"

#include <doctest/doctest.h>

#include "common/machines/metadata/delta.h"
#include "common/machines/metadata/records.h"

namespace highwater::group {
namespace {

metadata::ImageHandle with_group_configs(const std::map<std::string, std::string>& configs) {
  metadata::MetadataDelta delta(std::make_shared<const metadata::MetadataImage>());
  for (const auto& [key, value] : configs) {
    messages::ConfigRecord record;
    record.resource_type = static_cast<std::int8_t>(metadata::ResourceType::group);
    record.resource_name = "orders";
    record.name = key;
    record.value = value;
    REQUIRE(delta.apply({record, 0}).has_value());
  }
  return delta.finish({.offset = 5, .epoch = 1});
}

}  // namespace

TEST_CASE("without configuration the settings are Kafka's defaults") {
  const GroupSettings settings = group_settings({});
  const GroupSettings defaults;
  CHECK(settings.session_timeout_min == defaults.session_timeout_min);
  CHECK(settings.session_timeout_max == defaults.session_timeout_max);
  CHECK(settings.initial_rebalance_delay == defaults.initial_rebalance_delay);
  CHECK(settings.consumer.defaults.session_timeout == defaults.consumer.defaults.session_timeout);
  CHECK(settings.consumer.defaults.heartbeat_interval == defaults.consumer.defaults.heartbeat_interval);
  CHECK(settings.consumer.defaults.assignment_interval == defaults.consumer.defaults.assignment_interval);
  CHECK(settings.consumer.max.assignment_interval == defaults.consumer.max.assignment_interval);
  CHECK(settings.assignors == defaults.assignors);
  CHECK(settings.migration == defaults.migration);
  CHECK(settings.regex_refresh_interval == defaults.regex_refresh_interval);
  CHECK(settings.offset_metadata_bytes_max == defaults.offset_metadata_bytes_max);
  CHECK(settings.offsets_retention == defaults.offsets_retention);
  CHECK(settings.offsets_retention_check_interval == defaults.offsets_retention_check_interval);
}

TEST_CASE("the broker's keys set the settings of groups") {
  const GroupSettings settings = group_settings({{"group.initial.rebalance.delay.ms", "0"},
                                                 {"group.consumer.migration.policy", "upgrade"},
                                                 {"group.consumer.assignors", "range"},
                                                 {"offsets.retention.minutes", "3"}});
  CHECK(settings.initial_rebalance_delay == Duration{});
  CHECK(settings.migration == MigrationPolicy::upgrade);
  CHECK(settings.assignors == std::vector<std::string>{"range"});
  CHECK(settings.offsets_retention == Duration::from_ms(180'000));
}

TEST_CASE("the longest retention is for ever, not a time in the past") {
  CHECK(group_settings({{"offsets.retention.minutes", "2147483647"}}).offsets_retention.nanoseconds == INT64_MAX);
}

TEST_CASE("a group's own times count within the broker's bounds") {
  const GroupSettings settings;
  const auto image = with_group_configs({{"consumer.session.timeout.ms", "50000"},
                                         {"consumer.heartbeat.interval.ms", "1"},
                                         {"consumer.assignment.interval.ms", "99999999"}});
  const GroupTimes times = consumer_group_times(settings, *image, "orders");
  CHECK(times.session_timeout == Duration::from_ms(50'000));
  CHECK(times.heartbeat_interval == settings.consumer.min.heartbeat_interval);
  CHECK(times.assignment_interval == settings.consumer.max.assignment_interval);
  CHECK(consumer_group_times(settings, *image, "others").session_timeout == settings.consumer.defaults.session_timeout);
}

TEST_CASE("a streams group has warm-up tasks only if their number is set") {
  const auto unset = with_group_configs({{"streams.acceptable.recovery.lag", "5000000000"}});
  const WarmupSettings defaults = streams_group_settings(group_settings({}), *unset, "orders").warmup;
  CHECK(defaults.replicas == 0);
  CHECK(defaults.acceptable_lag == 5'000'000'000);
  CHECK(defaults.offset_interval == WarmupSettings().offset_interval);

  const GroupSettings broker = group_settings(
      {{"group.streams.num.warmup.replicas", "2"}, {"group.streams.rack.aware.assignment.tags", "zone"}});
  const auto image = with_group_configs({{"streams.num.warmup.replicas", "99"},
                                         {"streams.task.offset.interval.ms", "1"},
                                         {"streams.rack.aware.assignment.tags", "region, rack"}});
  const StreamsGroupSettings own = streams_group_settings(broker, *image, "orders");
  CHECK(own.warmup.replicas == 20);
  CHECK(own.warmup.offset_interval == Duration::from_ms(15'000));
  CHECK(own.rack_tags == std::vector<std::string>{"region", "rack"});
  const StreamsGroupSettings other = streams_group_settings(broker, *image, "others");
  CHECK(other.warmup.replicas == 2);
  CHECK(other.rack_tags == std::vector<std::string>{"zone"});
}

}  // namespace highwater::group
