// Opens the HTTP endpoint of a node process.
#pragma once

#include "broker/node/monitoring/endpoint.h"

namespace highwater::node {

// `highwater dev` has an endpoint unless highwater.http.listeners is set to nothing.
enum class MonitoringDefault : std::uint8_t { off, on };

inline bool uses_default_endpoint(MonitoringDefault by_default, const configs::BrokerSettings& settings) {
  return by_default == MonitoringDefault::on && !settings.text.contains("highwater.http.listeners");
}

// Returns null if there is no endpoint.
Result<std::unique_ptr<monitoring::Endpoint>> start_monitoring(monitoring::EndpointSettings options,
                                                               MonitoringDefault by_default,
                                                               const configs::BrokerSettings& settings,
                                                               const std::shared_ptr<const NodeSecurity>& security,
                                                               LogSink& sink);

}  // namespace highwater::node
