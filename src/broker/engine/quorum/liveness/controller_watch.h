// Probes the active controller with this node's reports. While it is silent, this node fetches no metadata from it: a
// voter then asks for pre-votes and grants them, so a new controller needs a majority that finds the old one silent.
// Used on core 0.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/engine/quorum/liveness/peer_probe.h"
#include "broker/machines/liveness/report.h"
#include "common/foundation/base/log.h"

namespace highwater::engine {

class ControllerLink;
class RaftDriver;

class ControllerWatch {
 public:
  ControllerWatch(io::Reactor& reactor, ControllerLink& link, const RaftDriver& driver, const LivenessOptions& options,
                  Logger log);

  // A report that differs from the last one is sent at once.
  void set_report(liveness::Report report);
  void tick();
  // Call when this node leads. Returns the former controller if it was silent.
  std::optional<NodeId> stop();

  void add_metrics(LivenessMetrics& metrics) const;

 private:
  void follow_leader();
  link::Channel::Outgoing make_request(link::Channel& channel) const;

  io::Reactor& reactor_;
  ControllerLink& link_;
  const RaftDriver& driver_;
  Logger log_;
  bool replaces_brokers_;
  liveness::FailureDetector detector_;
  liveness::Report report_;
  Epoch epoch_ = no_epoch;  // in which the probed node leads
  bool is_silent_ = false;
  std::uint64_t silences_ = 0;
  std::optional<PeerProbe> probe_;
};

}  // namespace highwater::engine
