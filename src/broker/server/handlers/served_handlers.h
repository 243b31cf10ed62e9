// The handler table of a node, which depends on unstable.api.versions.enable.
#pragma once

#include <span>

#include "broker/server/network/dispatch.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::server {

// all_handlers(), with the unstable versions of requests if the settings enable them.
std::span<const Handler> served_handlers(const configs::BrokerSettings& settings);

}  // namespace highwater::server
