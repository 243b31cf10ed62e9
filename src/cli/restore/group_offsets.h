// The offsets that groups had committed for the original topic.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cli/restore/original_topic.h"

namespace highwater::tools::topic_restore {

// By group and partition.
using FoundOffsets = std::map<std::string, std::map<std::int32_t, tiered::SavedGroupOffsets::Entry>>;

// The latest of each that `__consumer_offsets` in the backups or the bucket has. Notes where some may be missing.
Result<FoundOffsets> find_group_offsets(const Sources& sources, const OriginalTopic& original, Findings& findings);

}  // namespace highwater::tools::topic_restore
