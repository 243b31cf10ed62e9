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
  std::string cluster_id = {};
  NodeId leader = no_node;
  std::string problem = {};  // if not empty, why it could not be asked
};

// Blocks for at most three seconds. Controllers that do not respond, or that have no metadata yet, are left out.
std::vector<RunningController> find_running_controllers(io::LinuxReactor& reactor,
                                                        const configs::BrokerSettings& settings);

}  // namespace highwater::node
