// Puts the wishes of leading partitions for other in-sync sets to the controller: all of a core in one request, one
// request at a time, and again until there is an answer. One per core, on that core.
// Kafka: AlterPartitionManager, which is one per broker.
#pragma once

#include <map>
#include <vector>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::engine {

class InSyncChanges final : public IsrChangeSender {
 public:
  struct Deps {
    io::Reactor& reactor;
    ControllerChannel& controller;
    ReplicaManager& host;
    Logger log;
  };
  // Takes itself to the host, and back when it goes.
  explicit InSyncChanges(Deps deps);
  ~InSyncChanges() override;

  // After registration and after each new one; until the first one nothing is asked.
  void set_owner(NodeId broker, BrokerEpoch epoch);
  // A later wish of a partition takes the place of an earlier one.
  void submit(IsrChange question) override;

 private:
  void begin();
  io::Task<void> ask_controller();
  io::Task<bool> ask_once(std::vector<IsrChange> questions);

  Deps deps_;
  NodeId broker_ = no_node;
  BrokerEpoch epoch_ = -1;
  std::map<TopicPartition, IsrChange> waiting_;
  bool asking_ = false;
  bool is_refused_ = false;  // the last request as a whole
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
