#include "broker/engine/replication/partition/fetch_memory.h"

#include <algorithm>

namespace highwater::engine {
namespace {

// However little is free. A follower needs whole spans of a compacted log (offset_gaps.h).
constexpr std::size_t consumer_allowance_min = 64 << 10;
constexpr std::size_t follower_allowance_min = 1 << 20;
// Covers a batch of the default message.max.bytes.
constexpr std::size_t first_batch_allowance = (1 << 20) + 12;
// For the idle partitions of a session that have changed. Those that do not fit are named in its next fetch.
constexpr std::size_t idle_partitions_allowance = 4 << 20;

}  // namespace

FetchMemory::FetchMemory(io::ReadyQueue& queue, std::size_t limit)
    : consumers_(queue, limit),
      followers_(queue, limit),
      all_unsent_(*consumers_.try_reserve(0)),
      followers_unsent_(*followers_.try_reserve(0)),
      withheld_(*consumers_.try_reserve(0)) {}

std::size_t FetchMemory::wanted_by(std::span<const ReadPart> parts, const ReadOptions& options) {
  std::size_t sum = options.session != 0 ? std::max(idle_partitions_allowance, options.min_bytes) : 0;
  for (const ReadPart& part : parts) sum += std::min(part.max_bytes, options.max_bytes);
  return std::min(sum, options.max_bytes) + first_batch_allowance;
}

// With a quarter of what is free, slow readers tend to equal shares and leave some.
std::size_t FetchMemory::allowance(NodeId replica, std::size_t wanted, std::size_t cores) const {
  const io::MemoryUse& use = (replica < 0 ? consumers_ : followers_).use();
  const std::size_t unused = use.limit - std::min(use.bytes, use.limit);
  return std::min(wanted, std::max(unused / 4 / cores, replica < 0 ? consumer_allowance_min : follower_allowance_min));
}

void FetchMemory::set_unsent(std::size_t all, std::size_t for_followers) {
  if (all != all_unsent_.bytes()) all_unsent_.resize(all);
  if (for_followers != followers_unsent_.bytes()) followers_unsent_.resize(for_followers);
}

std::size_t FetchMemory::reserved() const {
  return consumers_.use().bytes - all_unsent_.bytes() - withheld_.bytes() + followers_.use().bytes -
         followers_unsent_.bytes();
}

}  // namespace highwater::engine
