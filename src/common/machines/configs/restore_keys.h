// The settings that a topic has while `highwater tiered restore` creates it (docs/dev/formats/tiered-recovery.md). They
// come with CreateTopics, so that no replica ever has a log that begins at 0, and can only be removed afterwards.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/uuid.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::configs {

inline constexpr std::string_view restore_key = "highwater.restore";

// These leave room for all later elections and producers.
inline constexpr Epoch restored_epoch_max = 1 << 30;
inline constexpr std::int64_t restored_number_max = std::int64_t{1} << 52;  // of offsets and producer ids

struct RestoredTopic {
  Uuid original;
  std::uint32_t plan_checksum = 0;  // lets an interrupted restore see that the store has not changed
  Epoch leader_epoch = 0;           // the first of each partition
  ProducerId next_producer_id = 0;  // the cluster gives out no lower one from now on

  bool operator==(const RestoredTopic&) const = default;
};

// The records in [start, end) are in remote storage, and the local log begins behind them.
struct RestoredLog {
  Offset start = 0;
  Offset end = 0;
  std::vector<std::pair<Epoch, Offset>> epochs;  // both rise, from `start` on; empty if start == end

  bool operator==(const RestoredLog&) const = default;
};

void add_restored_topic(const RestoredTopic& topic, ConfigMap& settings);
void add_restored_log(std::int32_t partition, const RestoredLog& log, ConfigMap& settings);

// Both return nothing if the value is absent or invalid.
std::optional<RestoredTopic> parse_restored_topic(std::string_view value);
std::optional<RestoredLog> find_restored_log(const ConfigMap& settings, std::int32_t partition);

// Moves the keys of a restore out of the settings of a new topic, and checks them.
Result<ConfigMap> extract_restore_keys(ConfigMap& settings);

}  // namespace highwater::configs
