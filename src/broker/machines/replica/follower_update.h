// How soon a leader must tell a follower that the high watermark or the log start has moved.
#pragma once

#include <cstdint>

#include "broker/machines/replica/leader.h"
#include "common/foundation/base/ids.h"

namespace highwater::replica {

// A follower allows deferred updates with this HighWatermark in the first partition of its fetch. The field asks for a
// response when the leader's is higher (KIP-1166), which it never is. Its default, INT64_MAX, means "not supported".
inline constexpr Offset deferrable_watermark = INT64_MAX - 1;

enum class Update : std::uint8_t {
  none,
  deferrable,  // only the high watermark, which the follower would reach by itself as the next leader
  urgent,
};

// DeleteRecords waits for the followers' log start. A successor with too few in-sync replicas cannot advance the high
// watermark, so its consumers get only as far as it was told.
inline Update update_for(const Leader& leader, NodeId follower, Offset log_start, std::int32_t min_in_sync) {
  if (!leader.owes_news(follower, log_start)) return Update::none;
  if (leader.find_follower(follower)->told().log_start < log_start) return Update::urgent;
  const bool can_lose_leader = static_cast<std::int32_t>(leader.in_sync().size()) > min_in_sync;
  return can_lose_leader && leader.in_sync().has(follower) ? Update::deferrable : Update::urgent;
}

}  // namespace highwater::replica
