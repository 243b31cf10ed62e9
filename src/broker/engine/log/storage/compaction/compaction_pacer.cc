#include "broker/engine/log/storage/compaction/compaction_pacer.h"

#include <algorithm>
#include <utility>

#include "broker/engine/log/storage/disk/disk_queue.h"

namespace highwater::engine {

void CompactionPacer::begin_reading(io::File* file, std::uint64_t size) {
  constexpr std::uint64_t samples = 16;
  uncached_share_ = 1;
  for (std::uint64_t i = 0; file != nullptr && size > 0 && i < samples; ++i)
    if (file->cached(size * ((2 * i) + 1) / (2 * samples), 1) == io::Cached::all) uncached_share_ -= 1.0 / samples;
}

bool CompactionPacer::has_backlog() const { return disk_.queue != nullptr && disk_.queue->has_backlog(); }

bool CompactionPacer::prefers_small_writes() const { return reactor_.now() < appends_seen_until_ && !has_backlog(); }

io::Task<void> CompactionPacer::pause(double urgency) {
  constexpr Duration work_min = Duration::from_ms(5);
  constexpr Duration rest_max = Duration::from_ms(100);
  if (std::exchange(progress_, disk_.progress) != disk_.progress) appends_seen_until_ = reactor_.now() + rest_max;
  co_await admit_background(disk_, static_cast<std::uint64_t>(std::exchange(device_bytes_, 0) / urgency));
  const Duration worked = std::min(reactor_.now() - resumed_at_, rest_max);
  if (worked < work_min) co_return;
  // With a backlog, the scheduler has already limited the pass.
  if (disk_.pending_writes + disk_.pending_syncs > 0 && !has_backlog()) {
    const Duration rest{static_cast<std::int64_t>(static_cast<double>(worked.nanoseconds) / urgency)};
    co_await reactor_.sleep_until(reactor_.now() + rest);
  }
  resumed_at_ = reactor_.now();
}

}  // namespace highwater::engine
