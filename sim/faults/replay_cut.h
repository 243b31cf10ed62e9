// The fault `power_in_replay`.
#pragma once

#include "common/foundation/base/random.h"
#include "common/foundation/base/time.h"
#include "world/node_host.h"

namespace highwater::sim {

// Cuts the power for `lasts`, and again soon after the next start has begun to write into segments, unless that is
// after `end` or the journal is gone by then.
void cut_power_in_replay(io::sim::World& world, NodeHost& node, Duration lasts, Instant end, Random draws);

}  // namespace highwater::sim
