// What the keys of Kafka say of how a broker copies from other replicas.
#pragma once

#include "broker/engine/replication/fetcher/options.h"
#include "broker/recovery/repair/options.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

engine::FetcherOptions fetcher_options(const configs::BrokerSettings& settings);
// For each of `cores` cores.
engine::RepairOptions repair_options(const configs::BrokerSettings& settings, std::size_t cores);

}  // namespace highwater::node
