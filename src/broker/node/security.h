// The credentials of one node: for its listeners, and for its connections to brokers, controllers and the Schema
// Registry. Shared by all cores; the contents change only through CertificateReloader.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/node/listener_sasl.h"
#include "common/foundation/base/log.h"
#include "common/link/security.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::auth {
class GroupSources;
}

namespace highwater::server {
struct ListenerSpec;
}

namespace highwater::node {

class ListenerTls;
class RegistryClient;

class NodeSecurity {
 public:
  // Reads files and blocks. A failure names the listener, the key and the cause.
  static Result<std::shared_ptr<const NodeSecurity>> load(const configs::BrokerSettings& settings, const Logger& log);

  void configure(server::ListenerSpec& listener) const;
  const link::Security& inter_broker() const { return inter_broker_; }
  const link::Security& controller() const { return controller_; }
  // Null without confluent.schema.registry.url.
  RegistryClient* registry() const { return registry_.get(); }
  auth::GroupSources* group_sources() const { return group_sources_.get(); }

  const std::vector<std::shared_ptr<ListenerTls>>& tls_listeners() const { return tls_listeners_; }
  const std::vector<std::string>& warnings() const { return warnings_; }
  // True for an ssl.* setting that applies to no TLS listener of this node.
  bool is_unused_tls_key(const std::string& name, const std::string& value) const;

 private:
  Result<void> load_listener(const configs::BrokerSettings& settings, const std::string& name,
                             configs::SecurityProtocol protocol, const Logger& log);
  // Null unless this node connects to other nodes' listeners of that name.
  link::Security* outgoing(const configs::BrokerSettings& settings, const std::string& name);

  link::Security inter_broker_;
  link::Security controller_;
  std::vector<std::shared_ptr<ListenerTls>> tls_listeners_;
  SaslListeners sasl_listeners_;
  std::shared_ptr<RegistryClient> registry_;
  std::shared_ptr<auth::GroupSources> group_sources_;
  std::vector<std::string> warnings_;
};

}  // namespace highwater::node
