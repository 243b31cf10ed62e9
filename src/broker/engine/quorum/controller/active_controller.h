// Activates the controller when this node becomes the Raft leader, and runs its periodic work: fencing brokers,
// electing partition leaders and writing NoOp records. That work goes through the same queue as requests.
// Used on core 0. Kafka: QuorumController.QuorumMetaLogListener, PeriodicTaskControlManager.
#pragma once

#include <cstdint>
#include <utility>

#include "broker/engine/quorum/controller/broker_connections.h"
#include "broker/engine/quorum/controller/event_queue.h"
#include "broker/engine/quorum/raft/notifier.h"
#include "broker/engine/quorum/raft/raft_leader.h"
#include "broker/engine/quorum/raft/raft_recovery.h"

namespace highwater::engine {

class ActiveController final : public LeaderListener {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& options;
    RaftDriver& driver;
    RaftLeader& leader;
    LogReplayer& replayer;
    ControllerEventQueue& events;
    Logger log;
  };
  // `idle_interval` is metadata.max.idle.interval.ms; 0 disables NoOp records.
  ActiveController(Deps deps, Duration idle_interval);

  void set_bootstrap(BootstrapMetadata bootstrap) { bootstrap_ = std::move(bootstrap); }
  BrokerConnections& broker_connections() { return brokers_; }

  io::Future<io::Done> wait_idle() override { return events_.wait_idle(); }
  Result<void> on_elected() override;
  void on_reset() override { events_.reset(); }
  void on_stepped_down() override { tick_due_.notify(); }
  void on_rolled_back() override;

 private:
  void register_self();
  io::Task<void> run_ticks(std::uint64_t generation);
  io::Task<void> write_no_ops(std::uint64_t generation);

  io::Reactor& reactor_;
  const RaftOptions& options_;
  RaftDriver& driver_;
  RaftLeader& leader_;
  LogReplayer& replayer_;
  ControllerEventQueue& events_;
  Logger log_;
  Duration idle_interval_;

  BootstrapMetadata bootstrap_;
  Notifier tick_due_;
  BrokerConnections brokers_;
  Instant no_ops_paused_until_;
  io::TaskGroup tasks_;  // last, so that the coroutines are destroyed before the members they use
};

}  // namespace highwater::engine
