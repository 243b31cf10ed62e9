// The options of failure detection, from a node's settings.
#pragma once

#include "engine/quorum/liveness/liveness_options.h"
#include "machines/configs/broker_settings.h"

namespace highwater::node {

// Without security and callback.
engine::LivenessOptions liveness_options(const configs::BrokerSettings& settings);
// For how long a voter may rely on a lease request.
Duration lease_request_lifetime(const configs::BrokerSettings& settings);
Duration disk_stall_max(const configs::BrokerSettings& settings);

}  // namespace highwater::node
