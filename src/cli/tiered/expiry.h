// Whether retention would delete restored records at once. A restore then refuses, because only the user knows whether
// the topic may grow or the records may go.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "cli/tiered/commands.h"

namespace highwater::tools::tiered {

// What a restore puts into one partition.
struct RestoredRecords {
  std::int32_t partition = 0;
  std::int64_t oldest_ms = -1;  // the timestamp by which the first of them expire; -1 without one
  std::int64_t bytes = 0;
};

// Returns the reason for a refusal, with its remedies. `new_settings` is null if the topic exists.
Result<std::optional<std::string>> find_expiry(Session& session, const std::string& topic,
                                               const configs::ConfigMap* new_settings,
                                               std::span<const RestoredRecords> partitions);

}  // namespace highwater::tools::tiered
