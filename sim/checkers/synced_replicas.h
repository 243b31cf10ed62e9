// The checker `synced`: each replica in a leader's ISR has synced everything below that leader's high watermark. An
// early acknowledgement loses records only after a rare sequence of faults; this sees it at once. Not for scenarios
// that damage logs or use page-cache durability.
#pragma once

#include <memory>
#include <vector>

#include "checkers/history.h"
#include "world/node_host.h"

namespace highwater::sim {

// Compares the running nodes of one cluster until `end`. The arguments must outlive that.
void expect_synced_replicas(io::sim::World& world, const std::vector<std::unique_ptr<NodeHost>>& nodes,
                            History& history, Instant end);

}  // namespace highwater::sim
