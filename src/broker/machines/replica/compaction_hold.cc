#include "broker/machines/replica/compaction_hold.h"

#include <utility>

namespace highwater::replica {

namespace {

// A partition that shares a throttle with many others gets its turn rarely.
constexpr Duration standstill_max = Duration::from_seconds(120);
// The cleaner notices a copy only at its next check.
constexpr std::int64_t unnoticed_ms = 60'000;
constexpr std::uint64_t dirty_bytes_per_clean_byte = 4;
constexpr std::uint64_t extra_dirty_bytes = std::uint64_t{1} << 30;

}  // namespace

std::optional<std::uint64_t> copy_position(const Leader& leader, const Brokers& brokers) {
  std::optional<std::uint64_t> sum;
  for (const Follower& follower : leader.followers()) {
    if (leader.in_sync().has(follower.id()) || !follower.is_at(follower.end())) continue;
    const auto broker = brokers.find(follower.id());
    if (broker != brokers.end() && broker->second.is_active)
      sum = sum.value_or(0) + static_cast<std::uint64_t>(follower.end());
  }
  return sum;
}

void CompactionHold::on_position(std::uint64_t position, Instant now) {
  if (std::exchange(position_, position) != position) moved_ = now;
}

bool CompactionHold::holds(const Log& log, Instant now) const {
  const bool may_be_too_slow = (now - began_).ms() + unnoticed_ms >= log.delete_retention_ms / 4;
  return may_be_too_slow && now - moved_ <= standstill_max &&
         log.dirty_bytes <= (log.clean_bytes * dirty_bytes_per_clean_byte) + extra_dirty_bytes;
}

}  // namespace highwater::replica
