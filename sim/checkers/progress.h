// The checker `resumes`: one sick node stops no partition for long.
#pragma once

#include "common/io/sim/world.h"
#include "workloads/workload.h"

namespace highwater::sim {

// A node is sick from now on, for `lasts`. No other fault may overlap.
void expect_writes_to_resume(io::sim::World& world, Workload& workload, FaultKind kind, Duration lasts);

}  // namespace highwater::sim
