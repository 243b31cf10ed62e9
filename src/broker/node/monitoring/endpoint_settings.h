// The highwater.http.* keys of a node.
#pragma once

#include "broker/node/security.h"
#include "common/http/server/options.h"

namespace highwater::node::monitoring {

struct EndpointSettings {
  std::vector<http::ListenerOptions> listeners;  // empty: monitoring is off
  std::vector<std::string> allowed_hosts;
  std::string token;
  bool allows_anonymous = false;
};

inline constexpr std::string_view secured_node_advice =
    "This node uses TLS, SASL or ACLs, so /metrics needs highwater.http.token or highwater.http.allow.anonymous=true.";

// A failure names the key.
Result<EndpointSettings> read_endpoint_settings(const configs::BrokerSettings& settings, const NodeSecurity& security);

}  // namespace highwater::node::monitoring
