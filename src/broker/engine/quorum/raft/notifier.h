// A condition variable for the coroutines of one core. It must outlive its waiters.
#pragma once

#include <list>

#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class Notifier {
 public:
  explicit Notifier(io::Reactor& reactor) : reactor_(reactor) {}

  // Returns at the next notify() or at `deadline`, whichever comes first.
  io::Task<void> wait(Instant deadline);
  void notify();

 private:
  using Waiting = std::list<io::Promise<io::Done>>;
  io::Task<void> wake_at(Instant deadline, Waiting::iterator waiter);

  io::Reactor& reactor_;
  Waiting waiting_;
};

}  // namespace highwater::engine
