// Tells the active controller, during one term, which brokers report that their disks are full. Used on core 0.
#pragma once

#include <set>

#include "broker/machines/liveness/report.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class ControllerEventQueue;

class FullBrokers {
 public:
  FullBrokers(io::Reactor& reactor, ControllerEventQueue& events, Logger log);

  // Only for registered brokers, so that their number is bounded.
  void on_report(const liveness::Report& report);

 private:
  io::Task<void> tell();

  io::Reactor& reactor_;
  ControllerEventQueue& events_;
  Logger log_;
  std::set<NodeId> reported_;
  std::set<NodeId> told_;  // as the controller knows them
  bool is_telling_ = false;
  io::TaskGroup tasks_;  // last, so that the coroutine is destroyed before the members it uses
};

}  // namespace highwater::engine
