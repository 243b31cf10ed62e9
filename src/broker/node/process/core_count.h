// How many reactors a node runs, and the defaults that grow with them.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// What this process may use.
struct MachineSize {
  std::size_t cpus = 1;
  std::uint64_t memory_bytes = 0;
  std::size_t descriptors = 0;
};

// highwater.cores. If that is 0: three quarters of the CPUs, which leaves the others to the kernel and the worker
// threads; beyond four, only as many as memory and descriptors allow. A node that is no broker uses one.
std::size_t core_count(const configs::BrokerSettings& settings, const MachineSize& machine);

// Some limits of the node are divided among its cores. Unless they are configured, this raises them so that a core gets
// no less than on a node with four.
void scale_limits_to_cores(configs::BrokerSettings& settings, std::size_t cores);

}  // namespace highwater::node
