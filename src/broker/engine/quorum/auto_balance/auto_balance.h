// Drives machines/auto_balance while this node is the active controller: asks the brokers for their logs, plans on the
// worker, and writes through the controller's event queue. Used on core 0.
#pragma once

#include <string>

#include "broker/engine/quorum/controller/event_queue.h"
#include "broker/engine/quorum/metadata_log/image_distributor.h"
#include "common/link/security.h"

namespace highwater::engine {

struct AutoBalanceDeps {
  io::Reactor& reactor;
  ControllerEventQueue& events;
  const ImageDistributor& images;
  std::string listener;  // at which brokers are asked
  link::Security security;
  Logger log;
};

// Never returns. Destroy the task before what it depends on.
io::Task<void> run_auto_balance(AutoBalanceDeps deps);

}  // namespace highwater::engine
