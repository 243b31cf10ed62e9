// A condition variable for tasks on one reactor. A notification without a waiter is not remembered.
#pragma once

#include <memory>
#include <vector>

#include "common/io/reactor.h"

namespace highwater::client {

class Notifier {
 public:
  explicit Notifier(io::Reactor& reactor) : reactor_(&reactor) {}

  // Resumes at the next notify(), or at the deadline.
  io::Task<void> wait(Instant deadline = Instant::never());
  void notify();

 private:
  io::Reactor* reactor_;
  std::vector<std::shared_ptr<io::Promise<io::Done>>> waiters_;
};

}  // namespace highwater::client
