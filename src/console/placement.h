// Plans a reassignment: spreads replicas and preferred leaders evenly over some brokers, and each partition over as
// many racks as it can. A replica stays where it is unless one of these goals needs it to move.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/ids.h"

namespace highwater::console {

using Racks = std::map<NodeId, std::string>;  // by broker; empty: no rack
using Placement = std::vector<std::vector<NodeId>>;

// Without `replica_count`, each partition keeps its own. It must not exceed the number of brokers.
Placement plan_placement(Placement current, const Racks& brokers, std::optional<std::size_t> replica_count);

}  // namespace highwater::console
