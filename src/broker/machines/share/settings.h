// The settings of share partitions: the broker's defaults and bounds, and what a group overrides.
// Kafka: ShareGroupConfig, GroupConfig.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "common/foundation/base/time.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::metadata {
class MetadataImage;
}

namespace highwater::share {

enum class OffsetReset : std::uint8_t { latest, earliest, by_duration };

struct GroupSettings {
  Duration lock_duration = Duration::from_ms(30'000);
  std::int64_t delivery_limit = 5;
  std::int64_t record_locks_max = 2000;  // distance from the start offset to the last delivered record
  bool renew_enabled = true;
  bool read_committed = false;
  OffsetReset reset = OffsetReset::latest;
  std::int64_t reset_age_ms = 0;  // by_duration only
};

struct Settings {
  struct Bounds {
    std::int64_t lowest = 0;
    std::int64_t highest = 0;
  };
  GroupSettings defaults;
  Bounds lock_duration_ms;
  Bounds delivery_limit;
  Bounds record_locks;
  std::size_t sessions_max = 0;
};

// The trimmed value, or an empty one.
std::string_view text_of(const configs::ConfigMap& set, std::string_view key);

Settings share_settings(const configs::ConfigMap& broker);

// A group's value outside this broker's bounds is replaced by the nearest bound.
GroupSettings settings_of_group(const Settings& settings, const metadata::MetadataImage& image, std::string_view group);

}  // namespace highwater::share
