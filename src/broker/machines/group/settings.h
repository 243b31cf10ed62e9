// What the configuration says about groups: the broker's keys `group.*` and `offsets.*`, and the overrides of single
// groups (resource type GROUP, KIP-848). Kafka: GroupCoordinatorConfig, GroupConfig.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/time.h"
#include "common/machines/configs/topic_settings.h"
#include "common/machines/metadata/image.h"

namespace highwater::group {

enum class MigrationPolicy : std::uint8_t { disabled, upgrade, downgrade, bidirectional };

// Of a single group, after its overrides. Share and streams groups have the same keys under their own prefix.
struct GroupTimes {
  Duration session_timeout = Duration::from_ms(45'000);     // group.consumer.session.timeout.ms
  Duration heartbeat_interval = Duration::from_ms(5'000);   // group.consumer.heartbeat.interval.ms
  Duration assignment_interval = Duration::from_ms(1'000);  // group.consumer.assignment.interval.ms (KIP-1263)
};

// The broker's values, and the bounds for a group's own.
struct GroupTimeSettings {
  GroupTimes defaults;
  GroupTimes min = {.assignment_interval = {}};
  GroupTimes max = {Duration::from_ms(60'000), Duration::from_ms(15'000), Duration::from_ms(15'000)};
};

// Of a streams group. Kafka 4.4 has these keys but assigns no warm-up tasks, and its client cannot tell the lag of an
// empty changelog. So the default of `replicas` is 0 here: only a value that the operator has set delays a task's move.
struct WarmupSettings {
  std::int32_t replicas = 0;                             // group.streams.num.warmup.replicas
  std::int64_t acceptable_lag = 10'000;                  // group.streams.acceptable.recovery.lag
  Duration offset_interval = Duration::from_ms(60'000);  // group.streams.task.offset.interval.ms
};

struct GroupSettings {
  // Classic groups.
  Duration session_timeout_min = Duration::from_ms(6'000);        // group.min.session.timeout.ms
  Duration session_timeout_max = Duration::from_ms(1'800'000);    // group.max.session.timeout.ms
  Duration initial_rebalance_delay = Duration::from_ms(3'000);    // group.initial.rebalance.delay.ms
  Duration new_member_join_timeout = Duration::from_ms(300'000);  // as in Kafka, without a key
  std::int32_t classic_size_max = INT32_MAX;                      // group.max.size
  // In how large blocks the generations of a classic group are given out (ClassicGroup::start_generation). 0: in none,
  // as Apache Kafka does.
  std::int32_t generation_block = 100;

  // Consumer groups (KIP-848).
  GroupTimeSettings consumer;
  std::int32_t consumer_size_max = INT32_MAX;                    // group.consumer.max.size
  std::vector<std::string> assignors = {"uniform", "range"};     // group.consumer.assignors; the first is the default
  MigrationPolicy migration = MigrationPolicy::bidirectional;    // group.consumer.migration.policy
  Duration regex_refresh_interval = Duration::from_ms(600'000);  // group.consumer.regex.refresh.interval.ms
  Duration regex_refresh_interval_min = Duration::from_ms(10'000);  // between two looks for new topics

  struct Share {
    GroupTimeSettings times;
    std::int32_t size_max = 200;                                     // group.share.max.size
    Duration initialize_retry_interval = Duration::from_ms(30'000);  // group.share.initialize.retry.interval.ms
  } share;

  struct Streams {
    GroupTimeSettings times;
    std::int32_t size_max = INT32_MAX;                  // group.streams.max.size
    std::int32_t standby_replicas = 0;                  // group.streams.num.standby.replicas
    std::int32_t standby_replicas_max = 2;              // group.streams.max.standby.replicas
    Duration initial_delay = Duration::from_ms(3'000);  // group.streams.initial.rebalance.delay.ms
    std::vector<std::string> rack_tags;                 // group.streams.rack.aware.assignment.tags
    WarmupSettings warmup;
    std::int32_t warmup_replicas_max = 20;                     // group.streams.max.warmup.replicas
    Duration offset_interval_min = Duration::from_ms(15'000);  // group.streams.min.task.offset.interval.ms
  } streams;

  // Offsets.
  std::int32_t offset_metadata_bytes_max = 4096;                           // offset.metadata.max.bytes
  Duration offsets_retention = Duration::from_ms(604'800'000);             // offsets.retention.minutes
  Duration offsets_retention_check_interval = Duration::from_ms(600'000);  // offsets.retention.check.interval.ms
};

// Of what holds for the broker: its file, and above that what was set while it ran.
GroupSettings group_settings(const configs::ConfigMap& broker);

// With what was set for this group alone, kept within the broker's bounds (GroupConfig.evaluate).
// `kind` is the prefix of the group's keys: "consumer", "share" or "streams".
GroupTimes group_times(const GroupTimeSettings& settings, std::string_view kind, const metadata::MetadataImage& image,
                       std::string_view group);
inline GroupTimes consumer_group_times(const GroupSettings& settings, const metadata::MetadataImage& image,
                                       std::string_view group) {
  return group_times(settings.consumer, "consumer", image, group);
}

struct StreamsGroupSettings {
  GroupTimes times;
  std::int32_t standby_replicas = 0;
  Duration initial_delay;
  std::vector<std::string> rack_tags;
  WarmupSettings warmup;
  std::optional<std::string> assignor;  // streams.assignor.name
};
StreamsGroupSettings streams_group_settings(const GroupSettings& settings, const metadata::MetadataImage& image,
                                            std::string_view group);

}  // namespace highwater::group
