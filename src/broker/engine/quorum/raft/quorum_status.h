// The lifecycle of this node's quorum member: catching up, running, stopping or failed. Used on core 0.
#pragma once

#include <functional>
#include <string>
#include <utility>

#include "common/foundation/base/result.h"
#include "common/io/future.h"
#include "common/io/reactor.h"

namespace highwater::engine {

class QuorumStatus {
 public:
  // `on_failure` is called once, from the first fail().
  explicit QuorumStatus(std::function<void()> on_failure) : on_failure_(std::move(on_failure)) {}

  bool running() const { return !stopping_ && !failed(); }
  void begin_stop() { stopping_ = true; }

  // Reports a fatal error, after which the node must stop.
  void fail(std::string reason);
  bool failed() const { return !failure_reason_.empty(); }
  const std::string& failure_reason() const { return failure_reason_; }

  // The initial catch-up lasts until this node has applied everything that the leader has committed.
  io::Future<Result<void>> begin_catch_up(io::Reactor& reactor);
  bool catching_up() const { return caught_up_.pending(); }
  // Does nothing unless catching_up().
  void end_catch_up(Result<void> outcome);

 private:
  std::function<void()> on_failure_;
  bool stopping_ = false;
  std::string failure_reason_;
  io::Promise<Result<void>> caught_up_;
};

}  // namespace highwater::engine
