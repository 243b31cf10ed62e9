// A group's lag in words and in JSON (docs/tools/lag.md#json), the same for every tool.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/lag/group_lag.h"
#include "common/foundation/json/json.h"

namespace highwater::client::lag {

// Without spaces, as 45s, 12m05s, 3h20m or 2d04h.
std::string age_text(std::int64_t ms);
// The first few, and how many more.
std::string partitions_text(const std::vector<Partition>& partitions);

// Sentences about what the counts leave out. They need no ages.
std::vector<std::string> omissions(const GroupLag& group);
// Those, and what else a reader must know to interpret the counts and ages.
std::vector<std::string> notes(const GroupLag& group);

// The totals alone, and with `notes`, `partitions` and `members`.
Json total_json(const GroupLag& group);
Json to_json(const GroupLag& group);

}  // namespace highwater::client::lag
