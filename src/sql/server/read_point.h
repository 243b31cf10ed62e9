// Where a session reads views: never before what it has seen or written, and within a block always at one cut.
// Thread-safe, and no call blocks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "common/foundation/base/mutex.h"
#include "streams/cuts/cut_report.h"

namespace highwater::sql {

struct HeldCut {
  struct Result {
    std::int64_t revision = 0;
    streams::CutNumber stop = 0;
  };

  streams::CutNumber number = 0;
  std::map<std::string, Result> results;  // by application: those that had the cut when it was chosen
  std::shared_ptr<void> lease;
  streams::Ends ends = {};  // of streams, since the machine forgets those of old cuts
};
using HeldCutPtr = std::shared_ptr<const HeldCut>;

class ReadPoint {
 public:
  // A read that chooses a cut waits for this one or a later one.
  streams::CutNumber floor() const {
    const MutexLock lock(mutex_);
    return floor_;
  }
  void raise(streams::CutNumber number) {
    const MutexLock lock(mutex_);
    floor_ = std::max(floor_, number);
  }

  // Until release(), all reads use the cut of the first one, whatever the floor becomes. Both may be repeated.
  void hold() {
    const MutexLock lock(mutex_);
    holds_ = true;
  }
  void release() {
    const MutexLock lock(mutex_);
    holds_ = false;
    held_.reset();
  }
  bool holds() const {
    const MutexLock lock(mutex_);
    return holds_;
  }

  // For the reads. Null before the first one.
  HeldCutPtr held() const {
    const MutexLock lock(mutex_);
    return held_;
  }
  void keep(HeldCutPtr cut) {
    const MutexLock lock(mutex_);
    if (holds_) held_ = std::move(cut);
  }

 private:
  mutable Mutex mutex_;
  streams::CutNumber floor_ HW_GUARDED_BY(mutex_) = 0;
  bool holds_ HW_GUARDED_BY(mutex_) = false;
  HeldCutPtr held_ HW_GUARDED_BY(mutex_);  // null unless it holds
};

}  // namespace highwater::sql
