#include "common/machines/balance/cluster.h"

#include <algorithm>

namespace highwater::balance {

bool names(const Replicas& brokers, NodeId id) { return std::ranges::find(brokers, id) != brokers.end(); }

std::int64_t Disk::room(std::int32_t percent_max) const {
  if (total_bytes <= 0 || usable_bytes < 0) return disk_bytes_max;
  return usable_bytes - total_bytes / 100 * (100 - percent_max);
}

std::int64_t Disk::reserve() const {
  constexpr std::int64_t reserve_percent = 5;
  return total_bytes <= 0 || usable_bytes < 0 ? 0 : total_bytes / 100 * reserve_percent;
}

std::int64_t certain_room(const std::vector<Disk>& disks, std::int32_t percent_max) {
  std::int64_t room = disk_bytes_max;
  for (const Disk& disk : disks)
    if (!disk.is_cordoned) room = std::min(room, disk.room(percent_max));
  return room;
}

const OfflineReplica* Partition::offline_on(NodeId broker) const {
  for (const OfflineReplica& replica : offline)
    if (replica.broker == broker) return &replica;
  return nullptr;
}

std::size_t Partition::disk_on(NodeId broker) const {
  for (const auto& [id, disk] : disks)
    if (id == broker) return disk;
  return 0;
}

bool Partition::can_cancel_move() const {
  return std::ranges::any_of(isr, [this](NodeId id) { return names(origin, id) && offline_on(id) == nullptr; });
}

}  // namespace highwater::balance
