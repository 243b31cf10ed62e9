// What the bucket has saved of a live topic, and the cluster's metadata lacks because it was restored from a backup.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/tiered/commands.h"
#include "cli/tiered/saved_topics.h"
#include "client/admin/configs.h"

namespace highwater::tools::tiered {

struct NewerSettings {
  std::string topic;
  std::optional<std::int32_t> partitions = {};
  std::vector<admin::ConfigChange> needed = {};  // tiering and longer retention: records are lost without them
  std::vector<admin::ConfigChange> others = {};

  bool costs_records() const { return partitions.has_value() || !needed.empty(); }
  // "partitions=2, retention.ms=-1"; empty without differences.
  std::string text() const;
};

// Retention is never shortened: that change may be the mistake from which the user recovers. The other settings count
// only if the saved state is known to be the newer one, by the `needed` ones or by `foreign_claims`.
enum class ForeignClaims : std::uint8_t { none, some };
Result<NewerSettings> find_newer_settings(const Command& command, const SavedTopic& saved, const LiveTopic& live,
                                          ForeignClaims foreign_claims);
// How the settings that a leader has replaced in the bucket differ from the present ones. They may be the earlier ones.
Result<std::string> describe_replaced_settings(const Command& command, SavedTopic saved, const LiveTopic& live);
// Returns when the cluster shows the partitions and the tiering.
Result<void> apply_newer_settings(const Command& command, const NewerSettings& newer);

}  // namespace highwater::tools::tiered
