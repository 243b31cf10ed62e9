// Counts and reports the records in a service's topic that the service skips. Thread-safe.
#pragma once

#include <atomic>
#include <bit>
#include <cstdint>
#include <string_view>

#include "common/foundation/base/log.h"

namespace highwater::services {

class StrayRecords {
 public:
  // Logs the first 16 and then ever fewer, so that a writer to the topic cannot fill the log.
  void report(const Logger& log, std::string_view topic, std::int32_t partition, std::int64_t offset,
              std::string_view reason) {
    if (const std::uint64_t number = ++count_; number <= 16 || std::has_single_bit(number))
      log.error("Skipped the stray record at offset {} of {}-{}: {} ({} so far)", offset, topic, partition, reason,
                number);
  }
  std::uint64_t count() const { return count_; }

 private:
  std::atomic<std::uint64_t> count_ = 0;
};

}  // namespace highwater::services
