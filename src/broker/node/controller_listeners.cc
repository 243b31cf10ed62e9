#include "broker/node/controller_listeners.h"

#include <fmt/format.h>

#include <utility>

#include "broker/engine/quorum/quorum.h"
#include "broker/node/access_control.h"
#include "broker/node/listening.h"

namespace highwater::node {

ControllerListeners::ControllerListeners(Deps deps)
    : controller_(deps.cores, 0, deps.quorum.router(), engine::ControllerChannel::Reach::here),
      activity_(deps.diagnostics, 0, server::ListenerKind::controller, deps.publisher.image(), deps.log) {
  doors_.reactor = &deps.cores.reactor(0);
  doors_.settings = &deps.settings;
  doors_.config_validator = &deps.config_validator;
  doors_.cluster_id = std::move(deps.cluster_id);
  doors_.metadata = &deps.publisher;
  doors_.controller = &controller_;
  doors_.metadata_log = &deps.quorum.raft_service();
  doors_.broker_connections = &deps.quorum.broker_connections();
  doors_.log_levels = &deps.log_levels;
  doors_.group_sources = deps.security.group_sources();
  authorizer_ = make_authorizer(deps.settings, doors_.group_sources, deps.publisher.image(), deps.log, deps.log_levels);
  doors_.authorizer = authorizer_.get();
  doors_.status = &deps.status;
  doors_.memory = deps.memory;
  doors_.quotas = &deps.quotas;
  doors_.activity = &activity_;
  const auto endpoints = endpoints_of(deps.settings, server::ListenerKind::controller);
  const Logger log =
      deps.log.named("kafka.network.SocketServer",
                     fmt::format("[SocketServer listenerType=CONTROLLER, nodeId={}] ", deps.settings.node_id));
  server::ServerOptions options = server_options(deps.settings, deps.security, deps.connections, endpoints, 1);
  options.metrics_clock = deps.metrics_clock;
  server_.emplace(deps.handlers, doors_, std::move(options), log);
}

}  // namespace highwater::node
