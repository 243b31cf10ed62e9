// The listeners of the controller, on core 0, where the metadata log is led. They serve before the quorum leads and
// until everything else has stopped: other nodes can do neither without them. Kafka: ControllerServer.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/engine/routing/cores.h"
#include "broker/node/connection_feed.h"
#include "broker/node/security.h"
#include "broker/server/network/authorizer.h"
#include "broker/server/network/core_activity.h"
#include "broker/server/network/server.h"
#include "common/foundation/base/log.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater {
class LogLevels;
}
namespace highwater::engine {
class Quorum;
}

namespace highwater::node {

class ControllerListeners {
 public:
  // All of it outlives this.
  struct Deps {
    engine::Cores& cores;
    const configs::BrokerSettings& settings;
    const NodeSecurity& security;
    const server::ConfigValidator& config_validator;
    const server::HandlerTable& handlers;
    server::ClientQuotas& quotas;
    ConnectionFeed& connections;
    engine::MetadataPublisher& publisher;  // of core 0
    engine::Quorum& quorum;
    LogLevels& log_levels;
    server::Diagnostics& diagnostics;
    const server::NodeStatus& status;
    std::string cluster_id;
    Logger log;
    Instant (*metrics_clock)() = nullptr;
    const MemoryGauge* memory = &MemoryGauge::unlimited();
  };
  explicit ControllerListeners(Deps deps);

  // Binds and serves.
  Result<void> start() { return server_->start(); }
  const std::vector<server::Server::Bound>& bound() const { return server_->bound(); }
  const server::Server& network() const { return *server_; }
  // From now on ACLs decide; before, only super users are served.
  void on_metadata_loaded() {
    if (authorizer_) authorizer_->set_loaded();
  }
  io::Task<void> stop() { return server_->stop(); }

 private:
  engine::ControllerChannel controller_;
  std::unique_ptr<server::Authorizer> authorizer_;
  server::CoreActivity activity_;
  server::Doors doors_;
  std::optional<server::Server> server_;  // last: its connections use all of the above
};

}  // namespace highwater::node
