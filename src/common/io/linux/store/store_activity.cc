#include "common/io/linux/store/store_activity.h"

#include <utility>

#include "common/io/linux/clock.h"

namespace highwater::io {

void StoreActivity::begin(StoreLane lane, std::uint64_t id) {
  const MutexLock lock(mutex_);
  running_.emplace(pthread_self(), Running{lane, id, lane_progress_[std::to_underlying(lane)]});
}

void StoreActivity::end() {
  const MutexLock lock(mutex_);
  running_.erase(pthread_self());
}

void StoreActivity::note_progress() {
  const MutexLock lock(mutex_);
  if (const auto own = running_.find(pthread_self()); own != running_.end())
    own->second.progress = lane_progress_[std::to_underlying(own->second.lane)] = read_monotonic();
}

bool StoreActivity::is_abandoned() {
  const MutexLock lock(mutex_);
  const auto own = running_.find(pthread_self());
  return own != running_.end() && own->second.is_abandoned;
}

Instant StoreActivity::last_progress(StoreLane lane, std::uint64_t id) {
  const MutexLock lock(mutex_);
  for (const auto& [thread, request] : running_)
    if (request.id == id) return request.progress;
  return lane_progress_[std::to_underlying(lane)];
}

void StoreActivity::abandon(std::uint64_t id) {
  const MutexLock lock(mutex_);
  for (auto& [thread, request] : running_)
    if (request.id == id) request.is_abandoned = true;
}

}  // namespace highwater::io
