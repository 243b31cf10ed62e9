#include "engine/controller/broker_connections.h"

#include "engine/raft/notifier.h"

namespace highwater::engine {

struct BrokerConnections::Presence {
  Presence(BrokerConnections& all, NodeId of) : connections(all), broker(of) {}
  Presence(const Presence&) = delete;
  Presence& operator=(const Presence&) = delete;
  ~Presence() { connections.leave(broker); }

  BrokerConnections& connections;
  NodeId broker;
};

BrokerConnections::Handle BrokerConnections::track(NodeId broker) {
  if (++open_[broker] == 1 && reported_lost_.contains(broker)) {
    changed_.insert(broker);
    notifier_.notify();
  }
  return std::make_shared<const Presence>(*this, broker);
}

void BrokerConnections::leave(NodeId broker) {
  const auto place = open_.find(broker);
  if (--place->second > 0) return;
  open_.erase(place);
  changed_.insert(broker);
  notifier_.notify();
}

void BrokerConnections::presume_lost(NodeId broker) {
  if (open_.contains(broker)) return;
  reported_lost_.erase(broker);
  changed_.insert(broker);
  notifier_.notify();
}

// A broker that disconnected and reconnected since the last call is not reported.
BrokerConnections::Changes BrokerConnections::take_changes() {
  Changes changes;
  // A forgotten broker is not reported when it reconnects, but its next heartbeat has the same effect.
  if (reported_lost_.size() > reported_max) reported_lost_.clear();
  for (const NodeId broker : changed_) {
    const bool here = open_.contains(broker);
    if (!here && reported_lost_.insert(broker).second) changes.lost.push_back(broker);
    if (here && reported_lost_.erase(broker) > 0) changes.reconnected.push_back(broker);
  }
  changed_.clear();
  return changes;
}

}  // namespace highwater::engine
