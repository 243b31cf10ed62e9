// What the metadata says of the brokers that may have replicas, as far as leaders ask. One table per core, kept by the
// host of its partitions.
#pragma once

#include <map>
#include <string>

#include "common/foundation/base/ids.h"

namespace highwater::replica {

struct BrokerState {
  BrokerEpoch epoch = -1;
  bool is_active = false;  // neither fenced nor on its way out
  std::string rack = {};   // broker.rack

  bool operator==(const BrokerState&) const = default;
};

using Brokers = std::map<NodeId, BrokerState>;

}  // namespace highwater::replica
