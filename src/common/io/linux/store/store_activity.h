// Which request each thread of a store runs, and when it last made progress. Thread-safe.
#pragma once

#include <pthread.h>

#include <array>
#include <cstdint>
#include <map>

#include "common/foundation/base/mutex.h"
#include "common/foundation/base/time.h"

namespace highwater::io {

enum class StoreLane : std::uint8_t { read, write, compute };

class StoreActivity {
 public:
  // These four concern the calling thread's request. The last two may be called without one.
  void begin(StoreLane lane, std::uint64_t id);
  void end();
  void note_progress();
  bool is_abandoned();

  // A queued request advances with its lane.
  Instant last_progress(StoreLane lane, std::uint64_t id);
  // Nobody waits for it any more. No effect unless it is running.
  void abandon(std::uint64_t id);

 private:
  struct Running {
    StoreLane lane;
    std::uint64_t id;
    Instant progress;
    bool is_abandoned = false;
  };

  Mutex mutex_;
  std::map<pthread_t, Running> running_ HW_GUARDED_BY(mutex_);
  std::array<Instant, 3> lane_progress_ HW_GUARDED_BY(mutex_) = {};
};

}  // namespace highwater::io
