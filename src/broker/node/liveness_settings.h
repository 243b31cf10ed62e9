// The options of failure detection, from a node's settings.
#pragma once

#include <optional>

#include "broker/engine/quorum/liveness/liveness_options.h"
#include "broker/machines/liveness/lease.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Without security and callback.
engine::LivenessOptions liveness_options(const configs::BrokerSettings& settings);
// Empty unless this node is a broker that may be replaced early.
std::optional<liveness::Lease::Times> lease_times(const configs::BrokerSettings& settings);
Duration disk_stall_max(const configs::BrokerSettings& settings);

}  // namespace highwater::node
