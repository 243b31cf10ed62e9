#include "broker/engine/replication/replica_manager/session_watch.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

void SessionWatch::report(CoreIndex core) {
  WakeUp wake;
  {
    const std::lock_guard lock(mutex_);
    if (std::ranges::find(reports_, core) == reports_.end()) reports_.push_back(core);
    wake = std::exchange(wake_, nullptr);
  }
  if (wake) wake();
}

std::vector<CoreIndex> SessionWatch::take_reports() {
  const std::lock_guard lock(mutex_);
  return std::exchange(reports_, {});
}

bool SessionWatch::wait(WakeUp wake) {
  const std::lock_guard lock(mutex_);
  if (!reports_.empty()) return false;
  wake_ = std::move(wake);
  return true;
}

void SessionWatch::stop_waiting() {
  const std::lock_guard lock(mutex_);
  wake_ = nullptr;
}

void SessionWatch::note_fetch(Instant now) {
  fetched_at_.store(now);
  responded_at_.store(Instant::never());
}

}  // namespace highwater::engine
