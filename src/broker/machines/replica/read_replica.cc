#include "broker/machines/replica/read_replica.h"

#include <tuple>

namespace highwater::replica {

namespace {

bool is_in_rack(const Brokers& brokers, NodeId node, std::string_view rack) {
  const auto broker = brokers.find(node);
  return broker != brokers.end() && broker->second.is_active && broker->second.rack == rack;
}

}  // namespace

NodeId preferred_replica(const Leader& leader, NodeId self, const Brokers& brokers, const Reader& reader) {
  if (reader.rack.empty() || is_in_rack(brokers, self, reader.rack)) return no_node;
  const Follower* best = nullptr;
  const auto rank = [](const Follower& follower) {
    return std::tuple(follower.end(), follower.caught_up_at(), follower.id());
  };
  for (const Follower& follower : leader.followers()) {
    const auto& last = follower.last_fetch();
    const bool has_offset = last.has_value() && last->log_start <= reader.offset && reader.offset <= follower.end();
    if (!has_offset || !leader.in_sync().has(follower.id()) || !is_in_rack(brokers, follower.id(), reader.rack))
      continue;
    if (best == nullptr || rank(follower) > rank(*best)) best = &follower;
  }
  return best == nullptr ? no_node : best->id();
}

}  // namespace highwater::replica
