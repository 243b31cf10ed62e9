#include "broker/engine/quorum/controller/broker_connections.h"

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/raft/notifier.h"

namespace highwater::engine {

struct BrokerConnections::Presence {
  Presence(BrokerConnections& all, NodeId of) : connections(all), broker(of) {}
  Presence(const Presence&) = delete;
  Presence& operator=(const Presence&) = delete;
  ~Presence() { connections.leave(broker); }

  BrokerConnections& connections;
  NodeId broker;
};

BrokerConnections::Handle BrokerConnections::track(NodeId broker, Duration setup_time) {
  Connected& connected = open_[broker];
  connected.setup_time = connected.count == 0 ? setup_time : std::min(connected.setup_time, setup_time);
  if (++connected.count == 1 && reported_lost_.contains(broker)) {
    changed_[broker] = setup_time;
    notifier_.notify();
  }
  return std::make_shared<const Presence>(*this, broker);
}

bool BrokerConnections::is_brokers_fetch(NodeId broker, const Uuid& directory) {
  if (broker == self_) return false;
  if (directory.is_zero()) return true;
  if (directories_.size() > reported_max) directories_.clear();
  return directories_.try_emplace(broker, directory).first->second == directory;
}

void BrokerConnections::on_elected() {
  directories_.clear();
  reached_.clear();
  take_changes();
}

void BrokerConnections::leave(NodeId broker) {
  const auto place = open_.find(broker);
  if (--place->second.count > 0) return;
  changed_[broker] = place->second.setup_time;
  open_.erase(place);
  notifier_.notify();
}

void BrokerConnections::presume_lost(NodeId broker) {
  if (open_.contains(broker)) return;
  reported_lost_.erase(broker);
  // Nothing was measured for this broker, so assume that it is as near as the nearest other one.
  const auto nearest = std::ranges::min_element(open_, {}, [](const auto& entry) { return entry.second.setup_time; });
  changed_[broker] = nearest == open_.end() ? Duration{} : nearest->second.setup_time;
  notifier_.notify();
}

void BrokerConnections::set_reached(std::map<NodeId, BrokerEpoch> brokers) {
  if (brokers == reached_) return;
  reached_ = std::move(brokers);
  has_reached_changed_ = true;
  notifier_.notify();
}

// A broker that disconnected and reconnected since the last call is not reported.
BrokerConnections::Changes BrokerConnections::take_changes() {
  Changes changes;
  // A forgotten broker is not reported when it reconnects, but its next heartbeat has the same effect.
  if (reported_lost_.size() > reported_max) reported_lost_.clear();
  for (const auto& [broker, setup_time] : changed_) {
    const bool here = open_.contains(broker);
    if (!here && reported_lost_.insert(broker).second) {
      changes.lost.push_back(broker);
      changes.setup_times[broker] = setup_time;
    }
    if (here && reported_lost_.erase(broker) > 0) changes.reconnected.push_back(broker);
  }
  changed_.clear();
  changes.reached = reached_;
  has_reached_changed_ = false;
  return changes;
}

}  // namespace highwater::engine
