#include "broker/machines/tiering/copy_lag.h"

#include <algorithm>
#include <utility>

namespace highwater::tiering {

CopyLag CopyLag::within(const log::RetentionLimits& limits) const {
  const auto lower = [](std::int64_t lag, std::int64_t limit) {
    return lag < 0 || limit < 0 ? std::max(lag, limit) : std::min(lag, limit);
  };
  return {lower(ms, limits.age_ms), lower(bytes, limits.size_bytes)};
}

CopyTime copy_time(const CopyLag& lag, const WaitingSegment& segment, WallTime now) {
  if (!lag.delays() || (lag.bytes > 0 && std::cmp_greater_equal(segment.newer_bytes, lag.bytes))) return CopyTime::now;
  if (lag.ms < 0) return CopyTime::later;
  if (!segment.newest_ms.has_value()) return CopyTime::ask_newest;
  // A record from the future would hold back all later segments.
  const bool is_due = *segment.newest_ms > now.ms || *segment.newest_ms <= now.ms - lag.ms;
  return is_due ? CopyTime::now : CopyTime::later;
}

}  // namespace highwater::tiering
