#include "broker/node/monitoring/offset_history.h"

#include <algorithm>
#include <cmath>

namespace highwater::node::monitoring {

void OffsetHistory::observe(Offset end, Instant now) {
  constexpr std::size_t points_max = 32;
  while (!points_.empty() && points_.back().end > end) points_.pop_back();                // the log was truncated
  if (points_.size() >= 2 && points_[points_.size() - 2].end == end) points_.pop_back();  // still idle
  if (points_.size() == points_max) drop_least_useful();
  points_.push_back({end, static_cast<double>(now.nanoseconds) / 1e9});
}

double OffsetHistory::age_seconds(Offset record) const {
  const auto after = std::ranges::upper_bound(points_, record, {}, &Point::end);
  if (after == points_.end()) return 0;
  const double written = after == points_.begin() ? after->seconds : time_of(record + 1, *(after - 1), *after);
  return std::max(points_.back().seconds - written, 0.0);
}

double OffsetHistory::time_of(Offset end, const Point& before, const Point& after) {
  const double share =
      static_cast<double>(end - before.end) / static_cast<double>(std::max<Offset>(after.end - before.end, 1));
  return before.seconds + share * (after.seconds - before.seconds);
}

// Drops the point that its neighbours predict best, relative to its age.
void OffsetHistory::drop_least_useful() {
  auto best = points_.begin() + 1;
  double least_error = HUGE_VAL;
  for (auto at = best; at + 1 != points_.end(); ++at) {
    const double error =
        std::abs(time_of(at->end, *(at - 1), *(at + 1)) - at->seconds) / (points_.back().seconds - at->seconds + 1);
    if (error >= least_error) continue;
    least_error = error;
    best = at;
  }
  points_.erase(best);
}

}  // namespace highwater::node::monitoring
