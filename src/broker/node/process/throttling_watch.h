// Samples how much the cgroup's CPU quota throttles the process, for `status` and `top`.
#pragma once

#include <atomic>
#include <memory>

#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::node {

// Keeps server::HostFacts::throttled_percent current. Returns only if the process has no cgroup that counts.
io::Task<void> watch_throttling(io::Reactor& reactor, std::shared_ptr<std::atomic<int>> percent);

}  // namespace highwater::node
