// Whether the segments of one replica, joined, are a sound copy of its partition.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/ids.h"

namespace highwater::sim {

struct CopyRules {
  Offset end = 0;             // it reaches at least this far
  bool is_compacted = false;  // otherwise no offset between `start` and its end is missing
  Offset start = 0;           // what lies below it does not matter
};

// The first flaw: a broken or wrong batch, missing offsets, or an early end.
std::optional<std::string> flaw_of_copy(std::string_view log, const CopyRules& rules);

}  // namespace highwater::sim
