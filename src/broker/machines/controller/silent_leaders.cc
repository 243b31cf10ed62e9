// A silent broker that leads partitions with acks=1 writes may hold the only copy of acknowledged records. It is not
// fenced before its session ends, and loses only its other partitions.
#include "broker/machines/controller/controller.h"
#include "broker/machines/liveness/lease_request.h"

namespace highwater::controller {

std::optional<metadata::Records> Controller::demote_silent(NodeId broker, BrokerEpoch epoch,
                                                           const liveness::AcksOneTopics& kept) const {
  const metadata::BrokerImage* registered = image_->find_broker(broker);
  if (registered == nullptr || registered->epoch != epoch || registered->fenced || kept.ids.empty())
    return std::nullopt;
  bool keeps_any = false;
  PartitionSet leaving;
  for (const TopicPartition& where : index_.in_isr(broker)) {
    const metadata::PartitionImage& partition = *image_->find_partition(where);
    if (partition.leader == broker && partition.replicas.size() > 1 && kept.contains(where.topic_id)) {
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
