// How much of the page cache one core's readers may use, from the memory of the machine or of its cgroup.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class PageCacheShare {
 public:
  PageCacheShare(io::Reactor& reactor, std::size_t cores) : reactor_(reactor), cores_(cores), tasks_(reactor.ready()) {}

  // Asks the system in the background if the figures are older than that.
  void refresh(Duration age_max);

  // For ranges that are remembered as checked. Each takes one of the 65,530 mappings that Linux allows by default.
  std::uint64_t checked_bytes() const { return memory_.total_bytes / 8 / cores_; }
  std::size_t checked_ranges() const { return 16'384 / cores_; }
  // For what readers have loaded from the disk, while memory is short.
  std::uint64_t loaded_bytes() const { return memory_.total_bytes / 16 / cores_; }
  // For bytes that were read past the page cache.
  std::uint64_t direct_bytes() const { return std::min<std::uint64_t>(memory_.total_bytes / 64 / cores_, 48 << 20); }
  bool is_memory_short() const { return memory_.free_bytes < memory_.total_bytes / 8; }

 private:
  io::Task<void> ask();

  io::Reactor& reactor_;
  std::size_t cores_;
  io::MemorySpace memory_{std::uint64_t{1} << 30, std::uint64_t{1} << 30};  // until the first answer
  Instant asked_at_ = Instant::never();
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
