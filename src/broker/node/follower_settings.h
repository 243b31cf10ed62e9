// What the keys of Kafka say of how a broker copies from other replicas.
#pragma once

#include "engine/replication/fetcher/options.h"
#include "engine/replication/repair/options.h"
#include "machines/configs/broker_settings.h"

namespace highwater::node {

engine::FetcherOptions fetcher_options(const configs::BrokerSettings& settings);
// For each of `cores` cores.
engine::RepairOptions repair_options(const configs::BrokerSettings& settings, std::size_t cores);

}  // namespace highwater::node
