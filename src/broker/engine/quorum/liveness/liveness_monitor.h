// Detects frozen and unreachable nodes (docs/dev/decisions/0012). Runs the probes of this node and, if silent brokers
// are to be replaced early, the leases and the fencing. Used on core 0.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/engine/quorum/controller/broker_connections.h"
#include "broker/engine/quorum/liveness/broker_watch.h"
#include "broker/engine/quorum/liveness/controller_watch.h"
#include "broker/engine/quorum/liveness/full_brokers.h"
#include "broker/engine/quorum/liveness/lease_renewer.h"
#include "broker/engine/quorum/liveness/silence_fencer.h"
#include "broker/machines/liveness/lease_grants.h"
#include "broker/machines/liveness/reached_brokers.h"

namespace highwater::engine {

class ImageDistributor;
struct RaftOptions;

class LivenessMonitor final : public ReportListener {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& node;
    const ImageDistributor& images;
    ControllerLink& link;
    const RaftDriver& driver;
    ControllerEventQueue& events;
    BrokerConnections& connections;
    Logger log;
  };
  // Starts at once. Requires a positive floor and an initialized driver.
  LivenessMonitor(Deps deps, LivenessOptions options);
  ~LivenessMonitor() override;
  LivenessMonitor(const LivenessMonitor&) = delete;
  LivenessMonitor& operator=(const LivenessMonitor&) = delete;

  void on_report(liveness::Report report) override;
  liveness::LeaseResponse on_lease_request(liveness::LeaseRequest request) override;
  LivenessMetrics metrics() const;

 private:
  io::Task<void> run();
  void follow_metadata();
  void follow_role();
  void renew_lease();

  Deps deps_;
  LivenessOptions options_;
  Offset image_offset_ = no_offset;
  BrokerEpoch broker_epoch_ = -1;
  Epoch led_epoch_ = no_epoch;
  std::uint64_t fenced_count_ = 0;
  BrokerWatch brokers_;
  ControllerWatch controller_;
  liveness::LeaseGrants grants_;
  std::optional<LeaseRenewer> renewer_;              // if this node needs a lease
  std::optional<SilenceFencer> fencer_;              // while this node leads the quorum
  std::optional<FullBrokers> full_brokers_;          // likewise
  std::optional<liveness::ReachedBrokers> reached_;  // likewise
  io::TaskGroup task_;  // last, so that the coroutine is destroyed before the members it uses
};

}  // namespace highwater::engine
