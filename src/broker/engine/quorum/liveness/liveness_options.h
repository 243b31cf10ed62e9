// The settings of failure detection, and what it measures.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "broker/machines/replica/disk_health.h"
#include "broker/machines/replica/pulse.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/time.h"
#include "common/link/security.h"

namespace highwater::liveness {
class Lease;
}

namespace highwater::engine {

struct LivenessOptions {
  Duration floor;  // the shortest pause that makes a peer silent; zero turns detection off
  // Whether silent brokers are replaced before their session ends, which needs leases.
  bool replaces_brokers = false;
  std::string broker_listener;  // the inter-broker listener; empty on a node that is no broker
  link::Security broker_security = {};
  // Called on core 0 when the results of a broker's probes have changed.
  std::function<void(const replica::ProbeResults&)> on_probe_results = {};
  std::function<void(const replica::PeerDisks&)> on_peer_disks = {};  // likewise
  liveness::Lease* lease = nullptr;                                   // to be renewed; null if this node needs none
  std::function<bool()> is_full = {};                                 // for liveness::Report::is_full; called on core 0

  // How far earlier delays may raise a peer's limit. Writes wait for a silent follower, so it must leave the ISR
  // promptly even if it pauses often. Only the replacement of a broker is worth more caution.
  Duration delay_tolerance_max() const { return replaces_brokers ? floor * 8 : Duration{floor.nanoseconds * 5 / 4}; }
};

struct LivenessMetrics {
  struct Peer {
    NodeId node = no_node;
    bool is_controller = false;  // probed as the active controller
    bool is_silent = false;
    Duration limit;
    Duration round_trip;
  };
  std::vector<Peer> peers;
  std::uint64_t silences = 0;        // times that this node found a peer silent
  std::uint64_t fenced_brokers = 0;  // by this node as the active controller, for their silence
  bool holds_lease = true;
};

}  // namespace highwater::engine
