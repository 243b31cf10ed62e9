// Measures from a query's reports on this server how long it has been stalled, and how far it is behind. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>

#include "sql/runtime/query_supervisor.h"

namespace highwater::sql {

// A query is stalled while it has work and does none.
class StallClock {
 public:
  // Returns for how long the query has been stalled on this server. `state` is its state_name().
  Duration observe(const QueryReport& report, std::string_view state, supervisor::Now now);

 private:
  std::uint64_t work_ = 0;
  std::optional<Instant> since_;  // the first look that found work waiting, and `work_` done
};

class LagClock {
 public:
  // Both count from the first report that showed them.
  struct Reading {
    Duration rebalance;  // since it has been starting, rebalancing or restoring
    Duration backlog;    // since it has known of the oldest input that it has not processed
  };

  Reading observe(const QueryReport& report, std::string_view state, Instant now);
  bool is_running() const { return rebalances_since_ || !backlogs_.empty(); }

 private:
  struct Backlog {
    Instant seen;
    kafka::Offsets ends;
  };

  std::optional<Instant> rebalances_since_;
  std::deque<Backlog> backlogs_;  // the oldest first
};

}  // namespace highwater::sql
