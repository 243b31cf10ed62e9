#include "broker/engine/log/storage/disk/sync_times.h"

#include <algorithm>
#include <cstddef>

namespace highwater::engine {
namespace {

constexpr std::size_t sync_samples_min = 5;
constexpr std::size_t sync_samples_max = 9;
constexpr Duration sync_sample_interval = Duration::from_ms(250);
constexpr Duration recent_sync_age_max = Duration::from_seconds(30);

std::optional<Duration> median_sync_time(std::vector<Duration>& times) {
  if (times.size() < sync_samples_min) return std::nullopt;
  std::ranges::sort(times);
  return times[(times.size() - 1) / 2];
}

}  // namespace

void SyncTimes::add_sample(Instant started, Instant ended) {
  const MutexLock lock(mutex_);
  if (started < next_sample_.load(std::memory_order_relaxed)) return;  // another core was first
  next_sample_.store(std::max(ended, started + sync_sample_interval), std::memory_order_relaxed);
  if (samples_.size() == sync_samples_max) samples_.erase(samples_.begin());
  samples_.push_back({ended, ended - started});
}

SyncTimes::Summary SyncTimes::summarize(Instant now) const {
  std::vector<Duration> recent;
  std::vector<Duration> all;
  const MutexLock lock(mutex_);
  for (const Sample& sample : samples_) {
    all.push_back(sample.time);
    if (now - sample.ended <= recent_sync_age_max) recent.push_back(sample.time);
  }
  return {median_sync_time(recent), median_sync_time(all)};
}

}  // namespace highwater::engine
