// Reads what `highwater status --production` checks of a broker's host. Blocks, so call it before the node runs.
#pragma once

#include <cstddef>

#include "broker/server/network/node_status.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

server::HostFacts read_host_facts(const configs::BrokerSettings& settings, std::size_t descriptors);

}  // namespace highwater::node
