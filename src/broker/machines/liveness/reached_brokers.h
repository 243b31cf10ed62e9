// Decides on the active controller which brokers are known to run: those that respond to the probes of another unfenced
// broker, by its latest report. A report counts until its sender has been silent for a little over a second. Pure; one
// per term of the controller. See docs/dev/decisions/0012.
#pragma once

#include <map>

#include "broker/machines/liveness/failure_detector.h"
#include "broker/machines/liveness/report.h"

namespace highwater::liveness {

class ReachedBrokers {
 public:
  using Epochs = std::map<NodeId, BrokerEpoch>;

  ReachedBrokers();

  void set_unfenced(Epochs brokers);
  // Ignores a sender that is not unfenced with that epoch.
  void on_report(const Report& report, Instant now);
  // Call every FailureDetector::tick_interval. Returns the unfenced brokers that are reached.
  Epochs tick(Instant now);

 private:
  bool is_unfenced(const BrokerId& broker) const;
  void forget(NodeId witness);

  Epochs unfenced_;
  std::map<NodeId, Reach> witnesses_;  // each is in `unfenced_`, and has reported with that epoch
  FailureDetector detector_;           // watches exactly the witnesses
};

}  // namespace highwater::liveness
