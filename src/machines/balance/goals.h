// The steps of the planner, in their order. Internal to this module.
#pragma once

#include <string>

#include "machines/balance/layout.h"

namespace highwater::balance {

// In placement.cc. Returns why a replica stays on a leaving broker, or nothing.
std::string empty_leaving_brokers(Layout& layout);
void spread_over_racks(Layout& layout);
void relieve_full_disks(Layout& layout);
// Chooses the destinations of the moves so far again, now that all are known. That copies nothing more.
void improve_destinations(Layout& layout);

// In even_replicas.cc.
void even_replicas(Layout& layout);

// In even_leaders.cc.
void even_leader_counts(Layout& layout);
void even_leader_traffic(Layout& layout);

// Shares of the mean. Brokers further apart than the first are brought within the second.
inline constexpr double tolerated_gap = 0.10;
inline constexpr double intended_gap = 0.04;
// Bytes per second. Smaller differences in traffic are noise.
inline constexpr double traffic_gap_min = 1 << 20;

}  // namespace highwater::balance
