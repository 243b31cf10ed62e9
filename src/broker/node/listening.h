// How the network side of one core listens, as the settings say: which listeners, with which limits.
#pragma once

#include <cstddef>
#include <vector>

#include "broker/node/connection_feed.h"
#include "broker/node/node.h"
#include "broker/node/security.h"
#include "broker/server/network/server.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

// Those of `listeners` that serve brokers' clients, or controllers'.
std::vector<configs::Endpoint> endpoints_of(const configs::BrokerSettings& settings, server::ListenerKind kind);

// `endpoints` are bound as they are here; memory for requests is shared by so many cores.
server::ServerOptions server_options(const configs::BrokerSettings& settings, const NodeSecurity& security,
                                     ConnectionFeed& connections, const std::vector<configs::Endpoint>& endpoints,
                                     std::size_t cores);

// Keeps the order of the settings, whichever is bound first.
void add_bound_listeners(std::vector<BoundListener>& listeners, const configs::BrokerSettings& settings,
                         const std::vector<server::Server::Bound>& bound);

// As the broker registers them.
std::vector<metadata::ListenerImage> broker_listeners(const configs::BrokerSettings& settings,
                                                      const std::vector<BoundListener>& bound);

}  // namespace highwater::node
