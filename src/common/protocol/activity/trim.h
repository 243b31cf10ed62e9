// Keeps a report bounded for any number of clients, topics and groups.
#pragma once

#include "common/protocol/activity/report.h"

namespace highwater::activity {

// Per client.
inline constexpr std::size_t topics_max = 64;
inline constexpr std::size_t partitions_max = 16;
inline constexpr std::size_t groups_max = 16;

// Orders topics and partitions. A rejected write counts like a large batch.
inline std::uint64_t weight_of(const Traffic& traffic) {
  return traffic.bytes_in + traffic.bytes_out + (traffic.rejected_writes << 20);
}

void trim(Client& client);

// Keeps `size` clients, partitions and slow requests. A client ranks by its largest share of any counter, so the only
// one with rejected writes stays among any number of busier ones. The rest is added to at most `size` / 4 + 1 entries
// with ClientKey::is_others, so the sums of the counters do not change.
void trim(Report& report, std::size_t size);

}  // namespace highwater::activity
