#include "broker/node/memory_budget.h"

#include <algorithm>

#include "broker/server/network/request_memory.h"

namespace highwater::node {

std::size_t cleaner_record_budget(const configs::BrokerSettings& settings, std::size_t passes) {
  // Ordinary records are compacted under any limit.
  constexpr std::size_t least = std::size_t{16} << 20;
  return std::max(static_cast<std::size_t>(settings.network.queued_max_response_bytes) / passes, least);
}

MemoryBudget core_memory_budget(const configs::BrokerSettings& settings, std::size_t cores) {
  const configs::NetworkSettings& network = settings.network;
  const std::size_t requests = network.queued_max_request_bytes > 0
                                   ? static_cast<std::size_t>(network.queued_max_request_bytes)
                                   : server::RequestMemoryLimits{}.bytes;
  // The parts without a key follow the limit alone.
  const std::size_t responses = static_cast<std::size_t>(network.queued_max_response_bytes) / cores;
  return {.requests = requests / cores,
          .responses = responses,
          .send_buffers = responses,
          .listings = responses / 4,
          .scans = responses / 4,
          .tails = static_cast<std::size_t>(settings.own.tail_bytes),
          .indexes = static_cast<std::size_t>(settings.own.index_bytes)};
}

}  // namespace highwater::node
