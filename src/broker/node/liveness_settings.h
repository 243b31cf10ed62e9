// The options of failure detection, from a node's settings.
#pragma once

#include "engine/quorum/liveness/liveness_options.h"
#include "machines/configs/broker_settings.h"
#include "machines/liveness/lease.h"

namespace highwater::node {

// Without security and callback.
engine::LivenessOptions liveness_options(const configs::BrokerSettings& settings);
liveness::Lease::Times lease_times(const configs::BrokerSettings& settings);
Duration disk_stall_max(const configs::BrokerSettings& settings);

}  // namespace highwater::node
