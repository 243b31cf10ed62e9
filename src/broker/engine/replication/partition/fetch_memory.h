// The memory for the records of the fetches that one core serves to its connections, wherever they are read. A fetch
// reserves before each read, once for all cores, and holds nothing while it waits. When its response is queued, the
// connection's count of unsent bytes takes the place of the reservation.
//
// Followers have a pool of their own, since writes wait for them (docs/cluster/memory.md). Owned by the ReplicaManager.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "broker/engine/replication/partition/outcomes.h"
#include "common/foundation/base/memory_gauge.h"
#include "common/io/memory_pool.h"

namespace highwater::engine {

class FetchMemory {
 public:
  using Lease = io::MemoryPool::Lease;

  FetchMemory(io::ReadyQueue& queue, std::size_t limit);

  // The most that a read of these parts is likely to return.
  static std::size_t wanted_by(std::span<const ReadPart> parts, const ReadOptions& options);
  // How much of `wanted` a fetch may reserve for each of the `cores` that it reads on. `replica` is as in ReadOptions.
  std::size_t allowance(NodeId replica, std::size_t wanted, std::size_t cores = 1) const;

  // Nothing if the fetch would have to wait.
  std::optional<Lease> try_reserve(NodeId replica, std::size_t bytes) { return pool_of(replica).try_reserve(bytes); }
  // In the order of arrival. The caller must hold no other lease.
  io::Future<Lease> reserve(NodeId replica, std::size_t bytes) { return pool_of(replica).reserve(bytes); }

  // The bytes of this core's responses that are not sent yet, and the part of them that is for followers.
  void set_unsent(std::size_t all, std::size_t for_followers);
  // Throttled consumers have a quarter of their pool.
  void fit_to(MemoryPressure pressure) {
    withheld_.resize(pressure >= MemoryPressure::throttle ? consumers_.use().limit / 4 * 3 : 0);
  }
  // Without the unsent bytes.
  std::size_t reserved() const;

 private:
  io::MemoryPool& pool_of(NodeId replica) { return replica < 0 ? consumers_ : followers_; }

  io::MemoryPool consumers_;
  io::MemoryPool followers_;
  Lease all_unsent_;        // of consumers_
  Lease followers_unsent_;  // of followers_
  Lease withheld_;          // of consumers_
};

}  // namespace highwater::engine
