#include "broker/node/listening.h"

#include <algorithm>

#include "broker/node/memory_budget.h"

namespace highwater::node {
namespace {

// Each core has an equal share.
server::RequestMemoryLimits request_memory(const configs::BrokerSettings& settings, std::size_t cores) {
  const MemoryBudget budget = core_memory_budget(settings, cores);
  const auto requests = static_cast<std::size_t>(settings.network.queued_max_requests);
  return {.bytes = budget.requests,
          .waiting_requests = std::max<std::size_t>(1, requests / cores),
          .answer_bytes = budget.responses,
          .listing_bytes = budget.listings,
          .send_buffer_bytes = budget.send_buffers};
}

server::ListenerKind kind_of(const configs::BrokerSettings& settings, const configs::Endpoint& endpoint) {
  return settings.is_controller_listener(endpoint.name) ? server::ListenerKind::controller
                                                        : server::ListenerKind::broker;
}

}  // namespace

std::vector<configs::Endpoint> endpoints_of(const configs::BrokerSettings& settings, server::ListenerKind kind) {
  std::vector<configs::Endpoint> endpoints;
  // 0.0.0.0 is bound last, so that it leaves IPv6 to a listener that shares its port (KIP-797).
  for (const bool is_wildcard : {false, true}) {
    for (const configs::Endpoint& endpoint : settings.listeners)
      if (kind_of(settings, endpoint) == kind && (endpoint.host == "0.0.0.0") == is_wildcard)
        endpoints.push_back(endpoint);
  }
  return endpoints;
}

server::ServerOptions server_options(const configs::BrokerSettings& settings, const NodeSecurity& security,
                                     ConnectionFeed& connections, const std::vector<configs::Endpoint>& endpoints,
                                     std::size_t cores) {
  server::ServerOptions options;
  for (const configs::Endpoint& endpoint : endpoints) {
    const ConnectionFeed::Counter counter = connections.counter_of(endpoint.name);
    options.listeners.push_back(
        {{endpoint.name, kind_of(settings, endpoint)}, {endpoint.host, endpoint.port}, counter.owner, counter.number});
    options.listeners.back().info.is_inter_broker = endpoint.name == settings.inter_broker_listener_name;
    security.configure(options.listeners.back());
  }
  const configs::NetworkSettings& network = settings.network;
  options.sockets = {network.listen_backlog, network.send_buffer_bytes, network.receive_buffer_bytes};
  options.limits.memory = request_memory(settings, cores);
  options.limits.frame_bytes_max = static_cast<std::size_t>(network.request_max_bytes);
  options.limits.frame_time_max = settings.own.request_read_timeout;
  options.limits.write_time_max = settings.own.response_write_timeout;
  const Duration idle = network.connections_max_idle;
  options.limits.idle_time_max = idle < Duration{} ? Duration{INT64_MAX} : idle;  // negative: for ever, as in Kafka
  return options;
}

void add_bound_listeners(std::vector<BoundListener>& listeners, const configs::BrokerSettings& settings,
                         const std::vector<server::Server::Bound>& bound) {
  for (const server::Server::Bound& one : bound) {
    const auto named = [&](const auto& listener) { return listener.name == one.listener; };
    const configs::Endpoint& endpoint = *std::ranges::find_if(settings.listeners, named);
    BoundListener listener{one.listener, one.address, {endpoint.host, one.address.port}, endpoint.protocol};
    const auto advertised = std::ranges::find_if(settings.advertised_listeners, named);
    if (advertised != settings.advertised_listeners.end())
      listener.advertised = {advertised->host, advertised->port == 0 ? one.address.port : advertised->port};
    listeners.push_back(std::move(listener));
  }
  const auto place = [&](const BoundListener& listener) {
    return std::ranges::find(settings.listeners, listener.name, &configs::Endpoint::name);
  };
  std::ranges::sort(listeners, {}, place);
}

std::vector<metadata::ListenerImage> broker_listeners(const configs::BrokerSettings& settings,
                                                      const std::vector<BoundListener>& bound) {
  std::vector<metadata::ListenerImage> images;
  for (const BoundListener& listener : bound)
    if (!settings.is_controller_listener(listener.name))
      images.push_back({listener.name, listener.advertised.host, listener.advertised.port,
                        static_cast<std::int16_t>(listener.protocol)});
  std::ranges::sort(images, {}, &metadata::ListenerImage::name);
  return images;
}

}  // namespace highwater::node
