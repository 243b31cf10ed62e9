#include "broker/machines/replica/eviction_order.h"

#include <algorithm>
#include <utility>

namespace highwater::replica {

void EvictionOrder::offer(std::size_t member, std::vector<Segment> segments, Instant now) {
  offers_[member] = {std::move(segments), now};
}

std::size_t EvictionOrder::share_of(std::size_t member, std::int64_t bytes, Instant now) const {
  struct Offered {
    Segment segment;
    std::size_t member;
  };
  std::vector<Offered> all;
  for (const auto& [owner, offer] : offers_)
    if (owner == member || now < offer.time + offer_time)
      for (const Segment& segment : offer.segments) all.push_back({segment, owner});
  std::ranges::sort(all, {}, [](const Offered& one) { return std::pair(one.segment.newest_ms, one.member); });
  std::size_t share = 0;
  for (auto at = all.begin(); at != all.end() && bytes > 0; ++at) {
    bytes -= static_cast<std::int64_t>(at->segment.bytes);
    if (at->member == member) ++share;
  }
  return share;
}

}  // namespace highwater::replica
