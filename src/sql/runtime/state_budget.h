// One memory limit for the state of all push queries and the rows that pull queries hold.
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

#include "common/foundation/base/reader_share.h"
#include "sql/syntax/error.h"

namespace highwater::sql {

struct StateBudget {
  std::size_t limit = 0;
  std::atomic<std::size_t> used = 0;
  std::atomic<std::size_t> queries = 0;
};

// One query's part. For one thread.
class StateShare {
 public:
  explicit StateShare(StateBudget& budget) : budget_(budget) { ++budget_.queries; }
  StateShare(const StateShare&) = delete;
  StateShare& operator=(const StateShare&) = delete;
  ~StateShare() {
    budget_.used -= bytes_;
    --budget_.queries;
  }

  // Beyond the limit, or if the server has no memory left, returns false to the queries that have at least the average
  // share.
  bool resize(std::size_t bytes) {
    constexpr std::size_t check_bytes = 1 << 20;
    const bool has_grown = bytes / check_bytes > bytes_ / check_bytes;
    const std::size_t total = budget_.used += bytes - std::exchange(bytes_, bytes);
    const bool is_large = bytes * budget_.queries >= total;
    lacks_memory_ = lacks_memory_ || (has_grown && is_large && service_gauge().has_reached(MemoryPressure::exhausted));
    return !is_large || (total <= budget_.limit && !(has_grown && lacks_memory_));
  }
  // The error of a query that resize() has refused.
  Error explain(Error over_limit) const {
    if (!lacks_memory_) return over_limit;
    return {ErrorKind::too_many, "The server is short of memory. Try again later, or raise its memory limit."};
  }

 private:
  StateBudget& budget_;
  std::size_t bytes_ = 0;
  bool lacks_memory_ = false;
};

}  // namespace highwater::sql
