// What a restore tells the sinks and queries that have read the original, and what it says about them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/machines/configs/topic_settings.h"
#include "common/protocol/api/lineage.h"

namespace highwater::tools::tiered {

// The value of `api::lineage_key` for a topic that is restored from `original`, which had `settings`. Adds a note if
// there is none.
std::optional<std::string> lineage_after(api::Lineage::Original original, const configs::ConfigMap& settings,
                                         std::vector<std::string>& notes);

// Whether a query or an application of our streams library has committed this metadata.
bool is_of_streams(std::string_view metadata);

// The metadata of a group that had committed `offset`, in a partition whose offsets from `start` to `end` are restored.
std::string restored_metadata(const std::string& metadata, Offset offset, Offset start, Offset end);

// Adds what holds for the service that has this group and has committed `metadata`, unless `notes` has that.
void note_service_group(std::string_view group, std::string_view metadata, std::vector<std::string>& notes);

}  // namespace highwater::tools::tiered
