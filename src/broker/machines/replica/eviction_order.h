// Decides which uploaded segments a disk that is short of space gives up: the oldest of all cores. Each core offers
// its own, and then takes its share. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::replica {

class EvictionOrder {
 public:
  // An offer that is not renewed in this time no longer counts, so a stalled core holds up no other.
  static constexpr Duration offer_time = Duration::from_seconds(3);

  struct Segment {
    std::int64_t newest_ms = 0;
    std::uint64_t bytes = 0;
  };

  // Gives a core its number.
  std::size_t join() { return members_++; }
  // Oldest first. Replaces the last offer of that core.
  void offer(std::size_t member, std::vector<Segment> segments, Instant now);
  // How many of its offered segments are among the oldest that together free `bytes`.
  std::size_t share_of(std::size_t member, std::int64_t bytes, Instant now) const;

 private:
  struct Offer {
    std::vector<Segment> segments;
    Instant time;
  };

  std::size_t members_ = 0;
  std::map<std::size_t, Offer> offers_;
};

}  // namespace highwater::replica
