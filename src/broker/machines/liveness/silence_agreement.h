// Decides on the active controller which broker to fence before its session ends. All of these must hold:
//
//   - the controller has had no report from the broker within its limit;
//   - at least one other broker, and at least half of those whose reports are current, find it silent;
//   - the controller and those brokers outnumber the silent ones.
//
// Brokers report only peers that have announced support for probes, so an Apache broker is never named. Pure; one per
// term of the controller. See docs/dev/decisions/0012.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "broker/machines/liveness/failure_detector.h"
#include "broker/machines/liveness/report.h"
#include "broker/machines/liveness/unreachable_brokers.h"

namespace highwater::liveness {

class SilenceAgreement {
 public:
  struct Registration {
    BrokerId broker;
    bool fenced = false;
  };
  struct Verdict {
    BrokerId broker;
    Duration limit;                 // that the controller applied
    std::vector<NodeId> witnesses;  // ascending; without the controller
  };

  // The broker in the controller's own process, if any, has the id `self`. It is not fenced, and is no witness for
  // fencing.
  SilenceAgreement(NodeId self, Duration floor) : SilenceAgreement(self, floor, floor) {}
  // A broker is unreachable when its peers have agreed on that for `unreachable_after`.
  SilenceAgreement(NodeId self, Duration floor, Duration unreachable_after)
      : self_(self), detector_(floor), unreachable_(floor, unreachable_after) {}

  // All registered brokers.
  void set_brokers(const std::vector<Registration>& registrations, Instant now);
  // Ignores a sender that is not registered with that epoch.
  void on_report(Report report, Instant now);
  // For the former controller, which this node found silent before it was elected.
  void presume_silent(NodeId broker, Instant now) { detector_.presume_silent(broker, now); }
  // Call every FailureDetector::tick_interval. A verdict is repeated until the broker is fenced or heard.
  std::vector<Verdict> tick(Instant now);
  // The brokers that report, although their peers find them silent.
  std::vector<NodeId> unreachable() const { return unreachable_.all(); }

 private:
  struct Broker {
    BrokerEpoch epoch = -1;
    bool fenced = true;
    bool has_reported = false;
    std::vector<BrokerId> suspects;
  };
  bool is_silent(NodeId id) const;
  void find_unreachable(Instant now);

  NodeId self_;
  FailureDetector detector_;
  std::map<NodeId, Broker> brokers_;
  std::optional<Registration> own_broker_;
  Report own_report_;
  UnreachableBrokers unreachable_;
};

}  // namespace highwater::liveness
