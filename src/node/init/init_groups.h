// Finds the share and streams groups in a node's log directories. They need no configuration key, so only the data
// shows that a takeover would stop them.
#pragma once

#include <string>
#include <vector>

namespace highwater::node {

// One sentence per group in this node's replicas of __consumer_offsets, and one per segment that cannot be read.
// Blocks; changes nothing on disk.
std::vector<std::string> unserved_group_warnings(const std::vector<std::string>& directories);

}  // namespace highwater::node
