// What the servers of a node share for diagnosis: the request log, and access to each other's client activity. It
// outlives every Server and every message between the cores.
#pragma once

#include <array>
#include <memory>
#include <vector>

#include "broker/engine/routing/cores.h"
#include "broker/server/network/process_source.h"
#include "broker/server/network/request_context.h"
#include "broker/server/network/request_log.h"

namespace highwater::server {

// Their sum is the report.
using ActivityParts = std::vector<std::shared_ptr<const activity::Report>>;

class Diagnostics {
 public:
  Diagnostics(NodeId id, engine::Cores& cores, LogSink& sink, LogLevels& levels)
      : request_log(sink, levels), id_(id), cores_(cores), activities_(cores.count()) {}

  NodeId id() const { return id_; }
  engine::Cores& cores() const { return cores_; }

  // Call on that core; null to leave.
  void attach(engine::CoreIndex core, ListenerKind listeners, CoreActivity* source) { slot(core, listeners) = source; }
  // From all cores. `self` is the calling one.
  io::Task<ActivityParts> read_activity(engine::CoreIndex self, ListenerKind listeners, Duration window);

  RequestLog request_log;
  ProcessSource* process = nullptr;  // set before the servers start; null in the simulator

 private:
  CoreActivity*& slot(engine::CoreIndex core, ListenerKind listeners) {
    return activities_[core][static_cast<std::size_t>(listeners)];
  }

  const NodeId id_;
  engine::Cores& cores_;
  std::vector<std::array<CoreActivity*, 2>> activities_;  // each is touched on its own core
};

}  // namespace highwater::server
