// Holds requests for a new coordinator until it has started. FindCoordinator names a broker as soon as the internal
// topic exists, before its partitions are open, and some clients pass the resulting NOT_COORDINATOR to the application.
// One per core. The requests of a partition keep their order.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class HeldRequests {
 public:
  // Beyond either limit, the requests of a partition run and get a retriable error.
  static constexpr Duration wait_max = Duration::from_seconds(5);
  static constexpr std::size_t requests_max = 1000;

  using IsStarting = std::function<bool(const TopicPartition&)>;
  HeldRequests(io::Reactor& reactor, IsStarting is_starting)
      : reactor_(reactor), is_starting_(std::move(is_starting)), tasks_(reactor.ready()) {}

  // Calls `request()` exactly once: now, or when the partition's coordinator has started.
  template <class Request>
  void run(const TopicPartition& partition, Request request) {
    if (!held_.contains(partition) && !is_starting_(partition)) return request();
    hold(partition, std::move(request));
  }
  void release_all();

 private:
  void hold(const TopicPartition& partition, std::move_only_function<void()> request);
  void release(TopicPartition partition);
  io::Task<void> release_when_started(TopicPartition partition);

  io::Reactor& reactor_;
  IsStarting is_starting_;
  std::map<TopicPartition, std::vector<std::move_only_function<void()>>> held_;
  io::TaskGroup tasks_;  // last: destroyed first
};

}  // namespace highwater::engine
