// Lets HTTP threads run short functions on the cores of a node, and cuts them off when the node stops. Only these
// functions take its mutex, so requests never wait for it.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>

#include "common/io/reactor.h"

namespace highwater::node::monitoring {

class CoreCaller {
 public:
  // Blocks until `work` has run on the reactor. Returns false after close(), or if the core does not respond within
  // five seconds; `work` will then never run.
  bool call(io::Reactor& reactor, std::move_only_function<void()> work);
  // Calls `slice` until it returns false. The core serves requests in between.
  bool repeat(io::Reactor& reactor, std::move_only_function<bool()> slice);
  // Returns when no work is running.
  void close();

 private:
  struct State {
    std::mutex mutex;
    std::condition_variable changed;
    bool closed = false;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();  // posted work may outlive this
};

}  // namespace highwater::node::monitoring
