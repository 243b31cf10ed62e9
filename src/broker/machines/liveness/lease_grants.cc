#include "broker/machines/liveness/lease_grants.h"

#include <utility>

namespace highwater::liveness {

void LeaseGrants::revoke(Broker& broker) {
  broker.granted_at.reset();
  broker.needed_offset.reset();
}

void LeaseGrants::set_brokers(const std::vector<Registration>& registrations, Epoch epoch, Offset offset) {
  std::map<NodeId, Broker> next;
  for (const auto& [id, fenced] : registrations) {
    Broker& broker = next[id.node];
    const auto known = brokers_.find(id.node);
    if (known != brokers_.end() && known->second.epoch == id.epoch) broker = std::move(known->second);
    if (epoch != epoch_ || (fenced && !broker.fenced)) revoke(broker);
    if (broker.replacing_in.has_value() && *broker.replacing_in < epoch) broker.replacing_in.reset();
    broker.epoch = id.epoch;
    broker.fenced = fenced;
  }
  brokers_ = std::move(next);
  epoch_ = epoch;
  offset_ = offset;
}

LeaseResponse LeaseGrants::on_request(LeaseRequest request, Role role, Instant now) {
  const auto found = brokers_.find(request.sender.node);
  if (found == brokers_.end() || found->second.epoch != request.sender.epoch) return {};
  Broker& broker = found->second;
  if (request.version < broker.version) return {};
  broker.version = request.version;
  broker.topics = std::move(request.topics);
  broker.valid_until = now + request.valid_for;
  if (broker.replacing_in.has_value()) return {};

  if (broker.granted_at.has_value() && now - *broker.granted_at > gap_max_) revoke(broker);
  if (!broker.needed_offset.has_value()) broker.needed_offset = offset_;
  const bool is_current = request.metadata_offset >= *broker.needed_offset;
  if (is_current) {
    broker.granted_at = now;
    broker.was_replaced = false;
  }
  return {.is_stored = !broker.was_replaced,
          .is_granted = role.is_active ? is_current : request.sender.node == role.followed};
}

AcksOneTopics LeaseGrants::begin_replacing(NodeId id, Epoch epoch, Instant now) {
  const auto found = brokers_.find(id);
  if (found == brokers_.end()) return {{AcksOneTopics::all}};
  Broker& broker = found->second;
  broker.replacing_in = epoch;
  broker.was_replaced = true;
  revoke(broker);
  return now < broker.valid_until ? broker.topics : AcksOneTopics{{AcksOneTopics::all}};
}

void LeaseGrants::end_replacing(NodeId id) {
  const auto found = brokers_.find(id);
  if (found != brokers_.end()) found->second.replacing_in.reset();
}

}  // namespace highwater::liveness
