// How long the syncs of one log directory take, for `highwater status`. It keeps a few samples that are spread over
// time, so that one pause, which delays many syncs at once, does not look like a slow disk. Thread-safe.
#pragma once

#include <atomic>
#include <optional>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "common/foundation/base/time.h"

namespace highwater::engine {

class SyncTimes {
 public:
  // Medians; nothing with too few samples.
  struct Summary {
    std::optional<Duration> recent;  // within 30 seconds
    std::optional<Duration> last;    // of any age
  };

  void record(Instant started, Instant ended) {
    if (started >= next_sample_.load(std::memory_order_relaxed)) add_sample(started, ended);
  }
  Summary summarize(Instant now) const;

 private:
  struct Sample {
    Instant ended;
    Duration time;
  };
  void add_sample(Instant started, Instant ended);

  std::atomic<Instant> next_sample_ = Instant{};  // samples never overlap
  mutable Mutex mutex_;
  std::vector<Sample> samples_ HW_GUARDED_BY(mutex_);  // oldest first
};

}  // namespace highwater::engine
