#include "client/consumer/sticky_assignment.h"

#include <algorithm>
#include <set>
#include <utility>

namespace highwater::client {
namespace {

// The partitions of all topics that have the same subscribers; any of them can go to any of these members.
struct PartitionPool {
  std::map<std::size_t, std::vector<GroupPartition>> held;  // by member, previously owned partitions first
  std::vector<GroupPartition> unowned;
};

// Hands out the unowned partitions, then moves partitions from the most to the least loaded member. `load` counts each
// member's partitions in all pools. Returns whether anything changed.
bool balance_pool(PartitionPool& pool, std::vector<std::size_t>& load) {
  std::set<std::pair<std::size_t, std::size_t>> takers, givers;  // load and member
  const auto list = [&](std::size_t member) {
    takers.emplace(load[member], member);
    if (!pool.held[member].empty()) givers.emplace(load[member], member);
  };
  const auto set_load = [&](std::size_t member, std::size_t value) {
    takers.erase({load[member], member});
    givers.erase({load[member], member});
    load[member] = value;
    list(member);
  };
  bool changed = false;
  const auto give_to_least_loaded = [&](GroupPartition partition) {
    const std::size_t taker = takers.begin()->second;
    pool.held[taker].push_back(std::move(partition));
    set_load(taker, load[taker] + 1);
    changed = true;
  };
  for (const auto& [member, partitions] : pool.held) list(member);
  for (GroupPartition& partition : std::exchange(pool.unowned, {})) give_to_least_loaded(std::move(partition));
  while (!givers.empty() && givers.rbegin()->first > takers.begin()->first + 1) {
    const std::size_t giver = givers.rbegin()->second;
    give_to_least_loaded(std::move(pool.held[giver].back()));
    pool.held[giver].pop_back();
    set_load(giver, load[giver] - 1);
  }
  return changed;
}

}  // namespace

std::map<GroupPartition, std::size_t> owners_of(const std::vector<Subscriber>& subscribers) {
  std::map<GroupPartition, std::size_t> owners;
  for (std::size_t member = 0; member < subscribers.size(); ++member) {
    const Subscription& claim = subscribers[member].subscription;
    for (const GroupPartition& partition : claim.owned) {
      std::size_t& owner = owners.try_emplace(partition, member).first->second;
      if (subscribers[owner].subscription.generation < claim.generation) owner = member;
    }
  }
  return owners;
}

MemberAssignments assign_sticky(const std::vector<Subscriber>& subscribers, const PartitionCounts& counts) {
  const auto owners = owners_of(subscribers);
  std::vector<std::size_t> load(subscribers.size());
  // Pools with few members come first, since their partitions have the fewest places to go.
  std::map<std::pair<std::size_t, std::vector<std::size_t>>, PartitionPool> pools;
  for (const auto& [topic, members] : subscribers_by_topic(subscribers, counts)) {
    PartitionPool& pool = pools[{members.size(), members}];
    for (const std::size_t member : members) pool.held.try_emplace(member);
    for (std::int32_t index = 0, count = counts.at(topic); index < count; ++index) {
      const auto owner = owners.find({topic, index});
      const bool is_kept = owner != owners.end() && pool.held.contains(owner->second);
      (is_kept ? pool.held[owner->second] : pool.unowned).push_back({topic, index});
      if (is_kept) ++load[owner->second];
    }
  }
  // Ends because every move lowers the sum of the squared loads.
  for (bool changed = true; changed;) {
    changed = false;
    for (auto& [members, pool] : pools) changed = balance_pool(pool, load) || changed;
  }
  MemberAssignments assignments;
  for (const auto& [members, pool] : pools)
    for (const auto& [member, partitions] : pool.held)
      assignments[subscribers[member].member_id].partitions.insert(partitions.begin(), partitions.end());
  return assignments;
}

}  // namespace highwater::client
