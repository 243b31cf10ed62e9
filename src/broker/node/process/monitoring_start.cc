#include "broker/node/process/monitoring_start.h"

#include <fmt/format.h>

#include <algorithm>

namespace highwater::node {
namespace {

// Follows --listen and --port 0. Each node of a development cluster has its own port.
io::Address dev_metrics_address(const configs::BrokerSettings& settings) {
  constexpr int first_port = 9404, nodes_max = 9;
  const configs::Endpoint& clients = settings.listeners.front();
  return {clients.host, static_cast<std::uint16_t>(
                            clients.port == 0 ? 0 : first_port + std::clamp(settings.node_id, 1, nodes_max) - 1)};
}

}  // namespace

Result<std::unique_ptr<monitoring::Endpoint>> start_monitoring(monitoring::EndpointSettings options,
                                                               MonitoringDefault by_default,
                                                               const configs::BrokerSettings& settings,
                                                               const std::shared_ptr<const NodeSecurity>& security,
                                                               LogSink& sink) {
  const Logger log(sink, "highwater.Monitoring");
  const bool is_implicit = uses_default_endpoint(by_default, settings);
  if (is_implicit) options.listeners.push_back({dev_metrics_address(settings), nullptr});
  if (options.listeners.empty()) {
    for (const char* key : {"highwater.http.token", "highwater.http.allow.anonymous", "highwater.http.allowed.hosts"})
      if (settings.text.contains(key))
        log.warn("Configuration '{}' has no effect without highwater.http.listeners.", key);
    return nullptr;
  }
  if (!is_implicit && !options.allows_anonymous && options.token.empty())
    log.warn("{}", monitoring::secured_node_advice);
  auto endpoint = monitoring::Endpoint::start(options, settings, security, sink);
  if (!endpoint && is_implicit) {
    log.info("Port {} is not available for metrics; choosing a free one", options.listeners[0].address.port);
    options.listeners[0].address.port = 0;
    endpoint = monitoring::Endpoint::start(options, settings, security, sink);
  }
  if (!endpoint && is_implicit) {
    log.warn("Running without metrics: {}", endpoint.error().text);
    return nullptr;
  }
  if (!endpoint) return endpoint;
  for (const std::string& url : (*endpoint)->urls()) log.info("Metrics are at {}/metrics", url);
  return endpoint;
}

}  // namespace highwater::node
