// The memory for the buffers with which one core scans segments: to open logs, rebuild indexes, truncate and look up
// by time. Each log directory has a pool of its own, so that a disk that hangs delays only its own scans.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "common/io/memory_pool.h"

namespace highwater::engine {

class ScanMemory {
 public:
  ScanMemory(io::ReadyQueue& queue, std::size_t bytes_per_directory) : queue_(queue), limit_(bytes_per_directory) {}

  // `path` is that of a file in a log's folder.
  io::Future<io::MemoryPool::Lease> reserve(std::string_view path, std::size_t bytes);
  // Of the directories that were scanned so far.
  io::MemoryUse use() const;

 private:
  io::ReadyQueue& queue_;
  std::size_t limit_;
  std::map<std::string, io::MemoryPool, std::less<>> pools_;  // by log directory
};

}  // namespace highwater::engine
