// Decides on the active controller which brokers still run, but cannot be reached by the others. A broker is
// unreachable when all other reporting brokers, at least two, have found it silent for `agreement_time`. It is
// reachable again when fewer than half of them have done so for five times `floor`. Pure. See docs/dev/decisions/0012.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <vector>

#include "broker/machines/liveness/report.h"
#include "common/foundation/base/time.h"

namespace highwater::liveness {

class UnreachableBrokers {
 public:
  // An unfenced broker whose report is current.
  struct Reporter {
    BrokerId broker;
    std::span<const BrokerId> suspects;
  };

  UnreachableBrokers(Duration floor, Duration agreement_time) : floor_(floor), agreement_time_(agreement_time) {}

  void tick(const std::vector<Reporter>& reporters, Instant now);
  // Ascending.
  std::vector<NodeId> all() const;

 private:
  struct Suspect {
    bool is_unreachable = false;
    std::optional<Instant> contradicted_since;  // the reports have said otherwise than `is_unreachable`
  };

  Duration floor_;
  Duration agreement_time_;
  std::map<NodeId, Suspect> suspects_;
};

}  // namespace highwater::liveness
