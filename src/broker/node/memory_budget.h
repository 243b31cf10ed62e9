// The parts of a node's memory budget, in bytes for one core. fit_memory_budgets() has fitted the settings to the
// memory that the process may use.
#pragma once

#include <cstddef>

#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

struct MemoryBudget {
  std::size_t requests = 0;
  std::size_t responses = 0;     // that are not sent yet, except listings
  std::size_t send_buffers = 0;  // of large responses, in the kernel
  std::size_t listings = 0;      // server::ListingMemory
  std::size_t scans = 0;         // engine::ScanMemory
  std::size_t tails = 0;
  std::size_t indexes = 0;  // of inactive segments
};

// For the decompressed record that each of `passes` compactions holds.
std::size_t cleaner_record_budget(const configs::BrokerSettings& settings, std::size_t passes);

MemoryBudget core_memory_budget(const configs::BrokerSettings& settings, std::size_t cores);

}  // namespace highwater::node
