// A silent broker keeps two kinds of partitions until its session ends, and is not fenced before:
// - Those that it leads with acks=1 writes, since it may hold the only copy of acknowledged records.
// - Those that need it for min.insync.replicas. Without it, writes would fail instead of waiting for a pause to end.
#include <algorithm>

#include "broker/machines/controller/controller.h"
#include "broker/machines/liveness/lease_request.h"

namespace highwater::controller {

std::optional<metadata::Records> Controller::demote_silent(NodeId broker, BrokerEpoch epoch,
                                                           const liveness::AcksOneTopics& kept) const {
  const metadata::BrokerImage* registered = image_->find_broker(broker);
  if (registered == nullptr || registered->epoch != epoch || registered->fenced) return std::nullopt;
  bool keeps_any = false;
  PartitionSet leaving;
  for (const TopicPartition& where : index_.in_isr(broker)) {
    const metadata::TopicImage& topic = *image_->find_topic(where.topic_id);
    const metadata::PartitionImage& partition = *topic.find_partition(where.index);
    const auto in_sync = static_cast<std::int32_t>(partition.isr.size());
    // A leader that hears nobody removes healthy followers from the ISR. They can rejoin only under another leader.
    const bool has_substitute =
        partition.leader == broker && std::ranges::any_of(partition.replicas, [&](NodeId id) {
          const metadata::BrokerImage* const other = image_->find_broker(id);
          return other != nullptr && !other->fenced && std::ranges::count(partition.isr, id) == 0;
        });
    const bool is_needed =
        !has_substitute && in_sync > 1 && in_sync == rules_for(topic, where.index, partition).min_insync_replicas;
    if (is_needed || (partition.leader == broker && partition.replicas.size() > 1 && kept.contains(where.topic_id))) {
      keeps_any = true;
    } else if (partition.isr.size() > 1) {
      leaving.insert(where);
    }
  }
  if (!keeps_any) return std::nullopt;
  metadata::Records records;
  shift_partitions(leaving, Electorate{*image_, no_node, broker}, no_node, records);
  return records;
}

}  // namespace highwater::controller
