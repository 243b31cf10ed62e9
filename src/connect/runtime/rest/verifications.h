// The verifications that this worker has run as the leader: the last one of each sink. Thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "connect/runtime/cluster/config_writer.h"
#include "connect/verify/verification.h"

namespace highwater::connect {

class Verifications {
 public:
  static constexpr std::size_t max_running = 4;
  static constexpr std::size_t max_kept = 100;
  using Pointer = std::shared_ptr<verify::Verification>;

  ApiResult<Pointer> start(const TaskEnvironment& environment, verify::Request request);
  // Null if there is none.
  Pointer find(const std::string& sink) const;
  // Cancels all, and waits for them.
  void stop();

 private:
  mutable std::mutex mutex_;
  std::map<std::string, Pointer> by_sink_;
  bool is_stopped_ = false;
};

}  // namespace highwater::connect
