#include "broker/machines/replica/fill_forecast.h"

#include <algorithm>

namespace highwater::replica {

namespace {

constexpr Duration point_interval = Duration::from_seconds(1);
constexpr Duration window_min = Duration::from_seconds(4);
constexpr Duration window_max = Duration::from_seconds(4096);
constexpr std::int64_t window_growth = 4;
constexpr std::int64_t extrapolation_max = 6;
constexpr Duration time_left_max = Duration::from_seconds(std::int64_t{3650} * 86'400);

}  // namespace

// The shortest window that is long enough for its own result follows a new load best.
FillForecast::Estimate FillForecast::add(Instant now, std::int64_t free_bytes) {
  while (!points_.empty() && now - points_.front().time > window_max) points_.pop_front();
  const Point newest{now, free_bytes};
  Estimate estimate;
  for (Duration window = window_min; window <= window_max && !estimate.is_soon; window = window * window_growth)
    estimate = estimate_in(window, newest);
  if (points_.empty() || now - points_.back().time >= point_interval) points_.push_back(newest);
  return estimate;
}

FillForecast::Estimate FillForecast::estimate_in(Duration window, const Point& newest) const {
  const auto is_too_old = [&](const Point& point) { return newest.time - point.time > window; };
  const auto first = std::ranges::partition_point(points_, is_too_old);
  if (first == points_.end()) return {};
  const Duration observed = newest.time - first->time;
  Point older = *first;
  Point newer = newest;
  for (auto at = first; at != points_.end(); ++at) {
    if ((at->time - first->time) * 2 <= observed) {
      if (at->free_bytes <= older.free_bytes) older = *at;
    } else if (at->free_bytes < newer.free_bytes) {
      newer = *at;
    }
  }
  if (newer.free_bytes >= older.free_bytes || newer.time <= older.time) return {};
  const double nanoseconds_per_byte = static_cast<double>((newer.time - older.time).nanoseconds) /
                                      static_cast<double>(older.free_bytes - newer.free_bytes);
  const double nanoseconds = nanoseconds_per_byte * static_cast<double>(newest.free_bytes);
  if (nanoseconds > static_cast<double>(time_left_max.nanoseconds)) return {};
  const Duration left{static_cast<std::int64_t>(nanoseconds)};
  return {left, observed * 2 >= window_min && left < observed * extrapolation_max};
}

}  // namespace highwater::replica
