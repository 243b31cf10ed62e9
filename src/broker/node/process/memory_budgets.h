// The defaults of a node's memory budgets under a memory limit. Together they take at most half of it, which leaves the
// rest to metadata, connections and the page cache.
#pragma once

#include <cstddef>

#include "common/io/linux/resource_limits.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Keys that the configuration sets keep their values.
void fit_memory_budgets(configs::BrokerSettings& settings, const io::CgroupLimits& limits, std::size_t cores);

}  // namespace highwater::node
