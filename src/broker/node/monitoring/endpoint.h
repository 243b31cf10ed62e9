// Serves /metrics, /healthz and /readyz of a node from threads of its own. The simulator never runs it. Call its
// functions on core 0; the settings and the reactors must outlive it.
#pragma once

#include <memory>

#include "broker/node/components.h"
#include "broker/node/monitoring/endpoint_settings.h"
#include "broker/server/network/node_status.h"

namespace highwater::node::monitoring {

class Endpoint {
 public:
  // Call before the node starts, so that probes get a response during a long recovery.
  static Result<std::unique_ptr<Endpoint>> start(EndpointSettings options, const configs::BrokerSettings& settings,
                                                 std::shared_ptr<const NodeSecurity> security, LogSink& log);
  // For metrics_text() on a node that serves no HTTP. It has no thread.
  static std::unique_ptr<Endpoint> without_listeners(const configs::BrokerSettings& settings,
                                                     std::shared_ptr<const NodeSecurity> security);
  virtual ~Endpoint() = default;

  virtual const std::vector<std::string>& urls() const = 0;
  // The status must outlive the endpoint.
  virtual void on_starting(const server::NodeStatus& status) = 0;
  virtual void on_started(Components components) = 0;
  // Call before Node::stop().
  virtual void on_stopping() = 0;
  // As GET /metrics, up to 16 MiB; a failure is a comment line. It blocks, so no core may call it.
  virtual std::string metrics_text() = 0;
};

}  // namespace highwater::node::monitoring
