// Drives the unclean recovery of machines/controller while this node is the active controller: asks brokers where their
// logs end, writes the elections through the event queue, and logs which replicas a partition waits for. Used on core
// 0.
#pragma once

#include <string>

#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"
#include "common/link/security.h"

namespace highwater::engine {

class ControllerEventQueue;
class ImageDistributor;

struct RecoveryDeps {
  io::Reactor& reactor;
  ControllerEventQueue& events;
  const ImageDistributor& images;
  std::string listener;  // at which brokers are asked
  link::Security security;
  Logger log;
};

// Never returns. Destroy the task before what it depends on.
io::Task<void> run_unclean_recovery(RecoveryDeps deps);

}  // namespace highwater::engine
