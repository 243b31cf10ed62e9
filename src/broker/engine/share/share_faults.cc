// What `highwater status` learns of a node's share partitions.
#include <algorithm>
#include <iterator>
#include <set>

#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/share/share_leader.h"
#include "broker/engine/share/share_node.h"
#include "broker/engine/share/share_partitions.h"

namespace highwater::engine {

std::vector<Faults::Replica> SharePartitions::stuck_on_this_core() const {
  std::set<TopicPartition> stuck;
  for (const auto& [key, driver] : leader_->drivers())
    if (driver->has_stuck_dead_letters()) stuck.insert(key.partition);
  std::vector<Faults::Replica> found;
  for (const TopicPartition& id : stuck) {
    const Partition* partition = deps_.replicas.find(id);
    const metadata::TopicImage* topic = deps_.image->find_topic(id.topic_id);
    if (partition != nullptr && topic != nullptr)
      found.push_back({partition->identity().directory, topic->name, id.index, api::ReplicaFault::dead_letters_stuck});
  }
  return found;
}

io::Task<std::vector<Faults::Replica>> SharePartitions::find_stuck_dead_letters() {
  using Replicas = std::vector<Faults::Replica>;
  Replicas all;
  for (CoreIndex core = 0; core < deps_.cores.count(); ++core) {
    auto asked = deps_.cores.call<Replicas>(deps_.self, core, [node = deps_.node, core](Reply<Replicas> reply) {
      const SharePartitions* there = node->on(core);
      reply.complete(there != nullptr ? there->stuck_on_this_core() : Replicas());
    });
    Replicas found = co_await std::move(asked);
    std::ranges::move(found, std::back_inserter(all));
  }
  co_return all;
}

}  // namespace highwater::engine
