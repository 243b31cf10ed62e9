// Tracks which brokers are connected to this controller. A broker whose last connection closed is probably dead, which
// lets the controller fence it long before its session expires. Used on core 0; must outlive the connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "foundation/base/ids.h"

namespace highwater::engine {

class Notifier;

class BrokerConnections {
 public:
  // `notifier` is notified when has_changes() becomes true.
  explicit BrokerConnections(Notifier& notifier) : notifier_(notifier) {}

  // A connection holds its handle until it closes.
  using Handle = std::shared_ptr<const void>;
  Handle track(NodeId broker);
  // Reports the broker as lost unless it has a connection to this controller.
  void presume_lost(NodeId broker);

  struct Changes {
    std::vector<NodeId> lost;         // have no connection left
    std::vector<NodeId> reconnected;  // after they were reported as lost
  };
  Changes take_changes();
  bool has_changes() const { return !changed_.empty(); }

 private:
  // More than any cluster has brokers.
  static constexpr std::size_t reported_max = 10'000;
  struct Presence;
  void leave(NodeId broker);

  Notifier& notifier_;
  std::map<NodeId, std::uint32_t> open_;  // connection counts, never zero
  std::set<NodeId> changed_;              // since take_changes()
  std::set<NodeId> reported_lost_;
};

}  // namespace highwater::engine
