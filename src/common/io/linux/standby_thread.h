// Lets the thread of an event loop make calls that are nearly always quick, but may block (docs/dev/decisions/0002).
// The thread gives up the loop for the call, and if the call takes long, the standby thread runs the loop until it
// returns. Go's scheduler treats system calls in the same way. Only one of the two threads has the loop at a time.
#pragma once

#include <pthread.h>

#include <condition_variable>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "common/foundation/base/mutex.h"
#include "common/foundation/base/time.h"
#include "common/io/linux/background.h"
#include "common/io/linux/inbox.h"

namespace highwater::io {

class StandbyThread {
 public:
  // `turn` runs one turn of the loop, with its wait, which `inbox` can interrupt.
  StandbyThread(Inbox& inbox, std::move_only_function<void()> turn) : inbox_(&inbox), turn_(std::move(turn)) {}
  ~StandbyThread();
  StandbyThread(const StandbyThread&) = delete;
  StandbyThread& operator=(const StandbyThread&) = delete;

  // Calls job.run(). Any number of turns may pass meanwhile, so no coroutine may be running. False, without the call,
  // on the standby thread itself, or if the system allows no thread.
  bool run_outside_loop(Job& job);

 private:
  enum class State : std::uint8_t {
    in_loop,     // the loop's own thread has it
    in_call,     // nobody has it
    taken_over,  // the standby thread has it
    returning,   // likewise, but the call has returned
    stopping,
  };

  static void* enter(void* self);
  bool begin_call();
  void end_call();
  // Waits for a call that takes long. False at the stop.
  bool take_over();
  bool hand_back();

  Inbox* inbox_;
  std::move_only_function<void()> turn_;
  std::optional<pthread_t> thread_;  // starts with the first call
  Mutex mutex_;
  std::condition_variable changed_;
  State state_ HW_GUARDED_BY(mutex_) = State::in_loop;
  Instant last_call_at_ HW_GUARDED_BY(mutex_);
  bool is_asleep_ HW_GUARDED_BY(mutex_) = false;  // without a timeout, so that an idle loop costs nothing
};

}  // namespace highwater::io
