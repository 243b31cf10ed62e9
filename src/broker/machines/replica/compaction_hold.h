// Decides whether a leader postpones compaction while a replica copies its log. A copy that lasts longer than half of
// delete.retention.ms starts over when the leader compacts (engine/replication/fetcher/catch_up.h), so it might never
// end. Pure; one per partition, for as long as any replica copies it.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/machines/replica/leader.h"

namespace highwater::replica {

// The sum of the fetch offsets of the running followers outside the ISR, if there are any. Only its changes matter.
std::optional<std::uint64_t> copy_position(const Leader& leader, const Brokers& brokers);

class CompactionHold {
 public:
  explicit CompactionHold(Instant now) : began_(now), moved_(now) {}

  struct Log {
    std::int64_t delete_retention_ms = 0;
    std::uint64_t clean_bytes = 0;
    std::uint64_t dirty_bytes = 0;
  };
  void on_position(std::uint64_t position, Instant now);
  // Not for a copy that stands still, or is so slow that the log would grow without bound.
  bool holds(const Log& log, Instant now) const;

 private:
  Instant began_;
  Instant moved_;
  std::uint64_t position_ = 0;
};

}  // namespace highwater::replica
