// The standing watch of a fetch session that spans cores. A core reports here when one of the session's idle partitions
// changes, so a fetch visits only the cores that it names or that have reported, and waits without a message to the
// others. A report precedes the acknowledgement of the write that caused it, so a later fetch cannot miss that write.
// Shared by the session's router and those cores; every method may be called on any of them.
#pragma once

#include <atomic>
#include <functional>
#include <mutex>
#include <vector>

#include "broker/engine/routing/cores.h"
#include "common/foundation/base/time.h"

namespace highwater::engine {

class SessionWatch {
 public:
  using WakeUp = std::move_only_function<void()>;

  void report(CoreIndex core);
  // The cores that have reported since the last call. The caller must read on each of them.
  std::vector<CoreIndex> take_reports();
  // `wake` runs once, on the core that reports next. Returns false, and drops it, if there is a report already.
  bool wait(WakeUp wake);
  void stop_waiting();

  // A fetch also stands for the cores that it does not visit: they look here whether a follower is alive.
  void note_fetch(Instant now);
  void note_response(Instant now) { responded_at_.store(now); }
  Instant fetched_at() const { return fetched_at_.load(); }
  bool has_fetched_since(Instant time) const { return responded_at_.load() >= time; }

 private:
  std::mutex mutex_;
  std::vector<CoreIndex> reports_;  // each core at most once
  WakeUp wake_;                     // only while there are none
  std::atomic<Instant> fetched_at_;
  std::atomic<Instant> responded_at_;  // never, while a fetch is under way
};

}  // namespace highwater::engine
