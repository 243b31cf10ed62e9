// The memory for the listings of one core: responses whose size depends on the cluster, not on the request, such as
// Metadata for all topics. A listing holds its lease from before it is built until it is sent. Nothing else waits for
// this memory, so heartbeats, probes, writes and fetches go on while listings queue. Owned by the Server.
#pragma once

#include <cstddef>
#include <map>

#include "common/io/memory_pool.h"
#include "common/protocol/api/api_table.h"

namespace highwater::server {

// A response with fewer topics, partitions or other items is built in one turn, and needs no lease.
inline constexpr std::size_t listing_items_min = 512;

// True if every response of the API counts as a listing, because its size is unknown until it is built. The handlers of
// Metadata, OffsetFetch and DescribeConfigs decide for themselves, since applications wait for their short responses.
bool is_always_listing(api::ApiKey key);

class ListingMemory {
 public:
  ListingMemory(io::ReadyQueue& queue, std::size_t limit) : metadata_(queue, limit / 2), others_(queue, limit / 2) {}

  // Reserves for `items`, or for what the API's recent listings took if that is more.
  io::Future<io::MemoryPool::Lease> reserve(api::ApiKey key, std::size_t items);
  void note_encoded(api::ApiKey key, std::size_t bytes);

  bool has_waiters() const { return metadata_.has_waiters() || others_.has_waiters(); }
  io::MemoryUse use() const { return io::MemoryUse(metadata_.use()) += others_.use(); }

 private:
  // Other listings may wait for a paused controller or follower while they hold their leases. Metadata must not.
  io::MemoryPool metadata_;
  io::MemoryPool others_;
  std::map<api::ApiKey, std::size_t> recent_bytes_;
};

}  // namespace highwater::server
