// Looks after the log directories of a broker: one that fails is taken away from all cores and told to the controller
// with the heartbeats, and a log that lies elsewhere than the metadata says is told too. Lives on core 0.
// Kafka: LogDirFailureChannel, ReplicaManager.handleLogDirFailure, AssignmentsManager (KIP-858).
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/quorum/membership/broker_lifecycle.h"
#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "common/foundation/base/log.h"
#include "common/io/task.h"

namespace highwater::node {

class DirectoryWatch {
 public:
  struct Deps {
    engine::Cores& cores;
    std::vector<engine::ReplicaManager*> hosts;  // by core
    engine::LogDirs& directories;
    engine::BrokerLifecycle& lifecycle;
    engine::ControllerChannel& controller;
    NodeId self;
    Logger log;
  };
  explicit DirectoryWatch(Deps deps) : deps_(std::move(deps)) {}

  // Call before the broker asks to be unfenced, so that no suspect replica is elected. Fails if no controller has
  // answered by the deadline, or once `is_given_up` is set.
  io::Task<Result<void>> report_start(Instant deadline, const bool& is_given_up);
  // Returns when no log directory is left: the node has to go. Destroy its frame to end it before.
  io::Task<void> run();

 private:
  struct News {
    std::vector<engine::OfflineLog> offline;
    std::vector<engine::MisplacedLog> misplaced;
  };
  io::Task<News> news();
  void take_away(std::size_t directory, const std::string& reason);
  void tell_offline();
  io::Task<void> take_news();
  io::Task<bool> tell_misplaced(Instant deadline);
  bool any_online() const;

  Deps deps_;
  std::map<TopicPartition, Uuid> untold_;  // the directories of logs
};

}  // namespace highwater::node
