// The cancellations of `highwater balance`: by --cancel, and by a drain.
#pragma once

#include <set>

#include "common/foundation/base/ids.h"
#include "toolkit/command/target.h"

namespace highwater::tools {

// Cancels the moves that carry a mark of balancing and removes their throttle. Those of other tools go on.
Outcome<void> cancel_balancing(const Target& target);

// Whoever started them. Returns the brokers that were destinations.
Outcome<std::set<NodeId>> cancel_moves_onto(Session& session, const std::set<NodeId>& brokers);

}  // namespace highwater::tools
