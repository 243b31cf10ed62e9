// A voter's side of the leases. Every voter stores each broker's acks=1 topics, so that a new active controller knows
// them even for a broker that is silent already. Pure; memory is linear in the registered brokers. See
// docs/dev/decisions/0012.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "broker/machines/liveness/lease_request.h"

namespace highwater::liveness {

class LeaseGrants {
 public:
  struct Registration {
    BrokerId broker;
    bool fenced = false;
  };
  // What this node knows when a request arrives.
  struct Role {
    bool is_active = false;     // it leads the quorum, and has applied the records of all earlier epochs
    NodeId followed = no_node;  // the leader that it follows and does not find silent
  };

  // After a gap of `gap_max` between its requests, a broker may have been replaced.
  explicit LeaseGrants(Duration gap_max) : gap_max_(gap_max) {}

  // All registered brokers, as of this position in the metadata log.
  void set_brokers(const std::vector<Registration>& registrations, Epoch epoch, Offset offset);
  // Ignores a sender that is not registered with that epoch.
  LeaseResponse on_request(LeaseRequest request, Role role, Instant now);

  // Returns the topics whose partitions must keep the broker as leader. Its requests are refused until
  // end_replacing(), or until the metadata is of a later epoch than `epoch`.
  AcksOneTopics begin_replacing(NodeId broker, Epoch epoch, Instant now);
  // The records are committed, or none were written.
  void end_replacing(NodeId broker);

 private:
  struct Broker {
    BrokerEpoch epoch = -1;
    bool fenced = true;
    std::int64_t version = 0;
    AcksOneTopics topics;
    Instant valid_until;
    std::optional<Epoch> replacing_in;
    std::optional<Instant> granted_at;    // empty: it must first show that its metadata is current
    std::optional<Offset> needed_offset;  // fixed at its next request, so that it can be reached under load
    bool was_replaced = false;            // and has not applied that yet
  };
  static void revoke(Broker& broker);

  Duration gap_max_;
  Epoch epoch_ = no_epoch;
  Offset offset_ = no_offset;
  std::map<NodeId, Broker> brokers_;
};

}  // namespace highwater::liveness
