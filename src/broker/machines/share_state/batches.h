// Merges the delivery states of offset ranges. Kafka: PersisterStateBatchCombiner.
#pragma once

#include <span>
#include <vector>

#include "broker/machines/share_state/operations.h"

namespace highwater::share_state {

// Whether the range is one of valid offsets.
bool is_valid(const Batch& batch);

// Returns ascending, disjoint and maximal ranges from `start_offset` on. Where ranges overlap, the higher delivery
// count wins, then the higher state. `known` must be such a result; `added` may be in any order. Invalid ranges are
// dropped.
std::vector<Batch> merged(std::span<const Batch> known, std::span<const Batch> added, Offset start_offset);

}  // namespace highwater::share_state
