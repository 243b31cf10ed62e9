#include "broker/server/network/request_memory.h"

namespace highwater::server {

RequestMemory::RequestMemory(io::ReadyQueue& queue, RequestMemoryLimits limits) : limits_(limits) {
  for (std::size_t i = 0; i < request_classes; ++i) {
    const bool is_for_large_writes = static_cast<RequestClass>(i) == RequestClass::large_write;
    pools_.emplace_back(queue, is_for_large_writes ? limits.bytes / 4 * 3 : limits.bytes / 16);
  }
  withheld_ = *pools_[static_cast<std::size_t>(RequestClass::large_write)].try_reserve(0);
}

void RequestMemory::fit_to(MemoryPressure pressure) {
  is_throttled_ = pressure >= MemoryPressure::throttle;
  const std::size_t limit = pools_[static_cast<std::size_t>(RequestClass::large_write)].use().limit;
  withheld_.resize(limit - for_clients(limit));
}

io::Future<io::MemoryPool::Lease> RequestMemory::reserve(RequestClass request_class, std::size_t bytes) {
  const auto pool = [this](RequestClass of) -> io::MemoryPool& { return pools_[static_cast<std::size_t>(of)]; };
  const io::MemoryUse& writes = pool(RequestClass::large_write).use();
  const bool may_share = request_class == RequestClass::small_write && writes.bytes < writes.limit;
  return pool(may_share ? RequestClass::large_write : request_class).reserve(bytes);
}

io::MemoryUse RequestMemory::request_use() const {
  io::MemoryUse use{.bytes = used_.unreserved_bytes};
  for (const io::MemoryPool& each : pools_) use += each.use();
  use.bytes -= withheld_.bytes();
  use.limit = limits_.bytes;
  return use;
}

}  // namespace highwater::server
