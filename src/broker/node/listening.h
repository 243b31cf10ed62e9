// How the network side of one core listens, as the settings say: which listeners, with which limits.
#pragma once

#include <cstddef>
#include <vector>

#include "machines/configs/broker_settings.h"
#include "node/connection_feed.h"
#include "node/security.h"
#include "server/network/server.h"

namespace highwater::node {

// Those of `listeners` that serve brokers' clients, or controllers'.
std::vector<configs::Endpoint> endpoints_of(const configs::BrokerSettings& settings, server::ListenerKind kind);

// `endpoints` are bound as they are here; memory for requests is shared by so many cores.
server::ServerOptions server_options(const configs::BrokerSettings& settings, const NodeSecurity& security,
                                     ConnectionFeed& connections, const std::vector<configs::Endpoint>& endpoints,
                                     std::size_t cores);

}  // namespace highwater::node
