// The steps of the planner, in their order. Internal to this module.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/machines/balance/layout.h"

namespace highwater::balance {

// In placement.cc. Each returns why a replica that has to go stays, or nothing.
std::string empty_leaving_brokers(Layout& layout);
std::string replace_offline_replicas(Layout& layout);
void spread_over_racks(Layout& layout);
void relieve_full_disks(Layout& layout, std::int32_t percent_max);
// Chooses the destinations of the moves so far again, now that all are known. That copies nothing more.
void improve_destinations(Layout& layout);

// In even_replicas.cc.
void even_replicas(Layout& layout);

// In even_leaders.cc.
void even_leader_counts(Layout& layout);
// This and the next two return whether they have changed anything.
bool even_leader_traffic(Layout& layout);

// In spread_replicas.cc and spread_leaders.cc. They stop when the layout has counted `steps_max`.
bool spread_topic_replicas(Layout& layout, std::uint64_t steps_max);
bool spread_topic_leaders(Layout& layout, std::uint64_t steps_max);

// A search on a larger broker ends after a sample, as soon as it has a candidate.
inline constexpr std::size_t searched_fully_max = 256;
inline constexpr std::size_t sample_size = 16;

// Shares of the mean. Brokers further apart than the first are brought within the second.
inline constexpr double tolerated_gap = 0.10;
inline constexpr double intended_gap = 0.04;
// Bytes per second. Smaller differences in traffic are noise.
inline constexpr double traffic_gap_min = 1 << 20;

}  // namespace highwater::balance
