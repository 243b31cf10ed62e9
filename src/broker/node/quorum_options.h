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

// The number of replicas that the node's file gives for the key, or 0 if it does not set it.
std::int16_t stated_count(const configs::BrokerSettings& settings, std::string_view key);

}  // namespace highwater::node
