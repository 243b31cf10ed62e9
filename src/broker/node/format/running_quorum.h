// Asks controller.quorum.bootstrap.servers whether a cluster exists, before a node is formatted as its only voter.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::io {
class LinuxReactor;
}

namespace highwater::node {

struct RunningController {
  std::string address;
  NodeId leader = no_node;
  std::string problem = {};  // empty if it is of this cluster; otherwise such as "belongs to another cluster"
};

// Blocks for at most three seconds. Controllers that do not respond, or that have seen no election yet, are left out.
std::vector<RunningController> find_running_controllers(io::LinuxReactor& reactor,
                                                        const configs::BrokerSettings& settings,
                                                        const std::string& cluster_id);

}  // namespace highwater::node
