// The options of the metadata quorum and of a broker's membership, from a node's settings.
#pragma once

#include <string>

#include "broker/engine/quorum/membership/broker_lifecycle.h"
#include "broker/engine/quorum/quorum.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Without the node's identity, security and liveness.
engine::QuorumOptions quorum_options(const configs::BrokerSettings& settings, const std::string& cluster_id);

engine::BrokerTimes broker_times(const configs::BrokerSettings& settings);

}  // namespace highwater::node
