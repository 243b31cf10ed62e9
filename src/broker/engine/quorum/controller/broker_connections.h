// Tracks which brokers are connected to this controller. A broker whose last connection closed is probably dead, which
// lets the controller fence it long before its session expires. Used on core 0; must outlive the connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/foundation/base/uuid.h"

namespace highwater::liveness {
struct LeaseRequest;
struct LeaseResponse;
struct Report;
}  // namespace highwater::liveness

namespace highwater::engine {

class Notifier;

// Receives the reports and lease requests that other nodes send on their probe connections.
class ReportListener {
 public:
  virtual ~ReportListener() = default;
  virtual void on_report(liveness::Report report) = 0;
  virtual liveness::LeaseResponse on_lease_request(liveness::LeaseRequest request) = 0;
};

class BrokerConnections {
 public:
  // `notifier` is notified when has_changes() becomes true. The broker with the id `self` runs in this process.
  BrokerConnections(Notifier& notifier, NodeId self) : notifier_(notifier), self_(self) {}

  // A connection holds its handle until it closes.
  using Handle = std::shared_ptr<const void>;
  // `setup_time` runs from accepting the connection to the request that identified the broker.
  Handle track(NodeId broker, Duration setup_time = {});
  // Whether a metadata fetch comes from the broker's process, and not from another node with the same id. A fetch has
  // no broker epoch, so the first directory since the broker's registration identifies it. Zero is an unknown
  // directory.
  bool is_brokers_fetch(NodeId broker, const Uuid& directory);
  void on_registration(NodeId broker) { directories_.erase(broker); }
  // Call when this controller becomes active: it has not seen the registrations before.
  void on_elected();
  // Reports the broker as lost unless it has a connection to this controller.
  void presume_lost(NodeId broker);
  // Replaces the list of brokers that respond to other brokers.
  void set_reached(std::map<NodeId, BrokerEpoch> brokers);

  struct Changes {
    std::vector<NodeId> lost;                // have no connection left
    std::vector<NodeId> reconnected;         // after they were reported as lost
    std::map<NodeId, Duration> setup_times;  // of each lost broker
    std::map<NodeId, BrokerEpoch> reached;   // the whole list, changed or not
  };
  Changes take_changes();
  bool has_changes() const { return !changed_.empty() || has_reached_changed_; }

  // Null while failure detection is off or has not started.
  ReportListener* report_listener() const { return report_listener_; }
  void set_report_listener(ReportListener* listener) { report_listener_ = listener; }

 private:
  // More than any cluster has brokers.
  static constexpr std::size_t reported_max = 10'000;
  struct Presence;
  struct Connected {
    std::uint32_t count = 0;  // never zero in open_
    Duration setup_time;      // the shortest, because load and earlier requests only add to a measurement
  };
  void leave(NodeId broker);

  Notifier& notifier_;
  NodeId self_;
  ReportListener* report_listener_ = nullptr;
  std::map<NodeId, Connected> open_;
  std::map<NodeId, Duration> changed_;  // since take_changes(), with their setup times
  std::set<NodeId> reported_lost_;
  std::map<NodeId, Uuid> directories_;  // of the brokers' metadata logs
  std::map<NodeId, BrokerEpoch> reached_;
  bool has_reached_changed_ = false;  // since take_changes()
};

}  // namespace highwater::engine
