// What a reassignment needs beforehand and shows while it runs, and leader elections. Balancing starts and cancels it.
#pragma once

#include <set>

#include "console/api.h"

namespace highwater::console {

// The controller refuses each partition that names a cordoned broker, and starts the others. A broker that does not
// respond passes.
Outcome<void> refuse_cordoned(const Call& call, const std::set<NodeId>& brokers);

void add_reassignment_routes(Api& api);

}  // namespace highwater::console
