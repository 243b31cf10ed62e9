#include "broker/engine/log/storage/files/scan_memory.h"

namespace highwater::engine {

io::Future<io::MemoryPool::Lease> ScanMemory::reserve(std::string_view path, std::size_t bytes) {
  const std::string_view folder = path.substr(0, path.rfind('/'));
  const std::string_view directory = folder.substr(0, folder.rfind('/'));
  auto found = pools_.find(directory);
  if (found == pools_.end()) found = pools_.try_emplace(std::string(directory), queue_, limit_).first;
  return found->second.reserve(bytes);
}

io::MemoryUse ScanMemory::use() const {
  io::MemoryUse sum;
  for (const auto& [directory, pool] : pools_) sum += pool.use();
  return sum;
}

}  // namespace highwater::engine
