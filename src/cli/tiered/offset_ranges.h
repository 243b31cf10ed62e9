// Ranges of offsets, and the gaps between them.
#pragma once

#include <algorithm>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::tools::tiered {

struct OffsetRange {
  Offset begin = 0;
  Offset end = 0;
};

// The parts of [from, to) that lie in none of the ranges.
inline std::vector<OffsetRange> find_gaps(std::vector<OffsetRange> held, Offset from, Offset to) {
  std::ranges::sort(held, {}, &OffsetRange::begin);
  held.push_back({to, to});
  std::vector<OffsetRange> gaps;
  for (const OffsetRange& range : held) {
    if (from < std::min(range.begin, to)) gaps.push_back({from, std::min(range.begin, to)});
    from = std::max(from, range.end);
  }
  return gaps;
}

}  // namespace highwater::tools::tiered
