// Sends this broker's lease requests to every other voter, each on a probe connection of its own. Used on core 0.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "broker/engine/quorum/liveness/peer_probe.h"
#include "broker/machines/liveness/lease.h"
#include "common/foundation/base/log.h"

namespace highwater::engine {

class RaftDriver;

class LeaseRenewer {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftDriver& driver;
    liveness::Lease& lease;
    link::Security security;  // of the controller listener
    Logger log;
  };
  LeaseRenewer(Deps deps, Duration floor);

  // Call every FailureDetector::tick_interval once the broker is registered.
  void tick(liveness::BrokerId self, Offset metadata_offset, std::vector<liveness::Lease::Contact> brokers);
  bool is_held() const { return deps_.reactor.now() < deps_.lease.end(); }

 private:
  struct Voter {
    std::unique_ptr<PeerProbe> probe;
    std::int64_t sent_version = 0;  // of the last request
    liveness::Lease::Contact contact;
  };
  void follow_voters();
  link::Channel::Outgoing make_request(Voter& voter, link::Channel& channel) const;
  static void on_response(Voter& voter, Instant sent, ByteView body);
  void log_change();

  Deps deps_;
  liveness::FailureDetector detector_;  // for the timeouts and round trips of the probes
  liveness::BrokerId self_;
  Offset metadata_offset_ = no_offset;
  Epoch epoch_ = no_epoch;
  std::int64_t expired_ticks_ = 0;
  std::map<NodeId, Voter> voters_;
};

}  // namespace highwater::engine
