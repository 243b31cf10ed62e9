// Registers a standby controller's endpoints and features with the active controller (KIP-919). Used on core 0.
// Kafka: ControllerRegistrationManager.
#pragma once

#include <optional>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/quorum/raft/raft_options.h"

namespace highwater::engine {

class ControllerRegistration {
 public:
  ControllerRegistration(Cores& cores, const RaftOptions& options, ControllerRouter& router, Logger log);

  // Sends a registration if this node is a controller and `image` lacks its current incarnation.
  void register_if_missing(const metadata::MetadataImage& image);
  void stop() { task_.reset(); }

 private:
  io::Task<void> send();

  io::Reactor& reactor_;
  const RaftOptions& options_;
  ControllerChannel channel_;
  Logger log_;
  std::optional<io::TaskGroup> task_;  // last, so that it is destroyed first; empty after stop()
};

}  // namespace highwater::engine
