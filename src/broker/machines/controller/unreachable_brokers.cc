// Brokers whose listener no other broker can reach. They can still follow, so they are not fenced and stay in the ISR.
#include <algorithm>
#include <utility>

#include "broker/machines/controller/controller.h"
#include "broker/machines/liveness/lease_request.h"
#include "common/machines/metadata/features.h"

namespace highwater::controller {

bool Controller::is_unreachable(NodeId broker) const { return std::ranges::count(unreachable_, broker) > 0; }

metadata::Records Controller::set_unreachable(std::vector<NodeId> brokers, Instant now,
                                              const std::vector<Uuid>& kept_topics) {
  const std::vector<NodeId> before = std::exchange(unreachable_, std::move(brokers));
  const liveness::AcksOneTopics kept{kept_topics};
  metadata::Records records;
  const Electorate electorate{*image_, no_node, no_node};
  for (const NodeId broker : unreachable_) {
    if (!index_.leads_any(broker)) continue;
    for (const TopicPartition& where : index_.in_isr(broker)) {
      const metadata::PartitionImage& partition = *image_->find_topic(where.topic_id)->find_partition(where.index);
      if (partition.leader != broker || kept.contains(where.topic_id)) continue;
      const auto successor = std::ranges::find_if(partition.replicas, [&](NodeId node) {
        return std::ranges::count(partition.isr, node) > 0 && !is_unreachable(node) &&
               electorate.accepts(node, partition);
      });
      if (successor == partition.replicas.end()) continue;
      messages::PartitionChangeRecord change;
      change.topic_id = where.topic_id;
      change.partition_id = where.index;
      change.leader = *successor;
      records.push_back({std::move(change), metadata::partition_change_record_version(image_->metadata_version())});
    }
  }
  const bool one_is_back = std::ranges::any_of(before, [this](NodeId broker) { return !is_unreachable(broker); });
  if (!one_is_back || !settings_.balance_interval.has_value()) return records;
  // The next tick() elects what one round leaves.
  next_balance_ = now;
  return records.empty() ? balance_leaders() : records;
}

}  // namespace highwater::controller
