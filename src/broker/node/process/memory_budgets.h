// Fits the parts of a node's memory budget (broker/node/memory_budget.h) and the cleaner's buffer to the memory that it
// may use. Together they take at most 9/16 of it, which leaves the rest to metadata, connections and the page cache.
#pragma once

#include <cstddef>

#include "common/io/linux/resource_limits.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Keys that the configuration sets keep their values.
void fit_memory_budgets(configs::BrokerSettings& settings, const io::CgroupLimits& limits, std::size_t cores);

}  // namespace highwater::node
