// Runs controller events one at a time, each on the pending state that the previous one left, and appends their
// records. A short event runs at once. A long one runs on core 0's worker, and later events queue behind it (rule L1).
// Owns the controller state machine. Used on core 0. Kafka: the event queue of QuorumController.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "broker/engine/quorum/controller/controller_event.h"
#include "broker/engine/quorum/raft/log_replayer.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/raft_leader.h"
#include "common/foundation/metrics/histogram.h"

namespace highwater::engine {

class ControllerEventQueue {
 public:
  struct Deps {
    io::Reactor& reactor;
    RaftDriver& driver;
    RaftLeader& leader;
    LogReplayer& replayer;
    Logger log;
    Instant (*precise_clock)() = nullptr;  // for metrics only
  };
  ControllerEventQueue(Deps deps, controller::ControllerSettings settings);

  // The event responds when its records and all earlier ones are committed. It is rejected with NOT_CONTROLLER if this
  // node is not active, and with REQUEST_TIMED_OUT if its deadline passes or 256 MiB of requests are queued.
  void submit(std::unique_ptr<ControllerEvent> event);
  // Writes records that nobody waits for. Must not be called while busy().
  void propose(const Proposal& proposal);

  // Whether a long event is running. The worker then has exclusive use of the state machine and the loader.
  bool busy() const { return busy_; }
  io::Future<io::Done> wait_idle();
  controller::Controller& machine() { return *machine_; }
  const std::map<NodeId, Offset>& sent_ends() const { return leader_.sent_ends(); }
  const controller::ControllerSettings& settings() const { return settings_; }

  // Replaces the state machine with an inactive one. The result of a running long event is discarded.
  void reset();
  // Rebuilds the pending state after the log has dropped records; if busy(), when the long event returns.
  void roll_back();

  const metrics::Histogram& queue_time() const { return queue_time_; }
  const metrics::Histogram& processing_time() const { return processing_time_; }

 private:
  struct BackgroundOperation;
  struct Queued {
    std::unique_ptr<ControllerEvent> event;
    Instant since;
  };

  PendingState pending_state() { return {replayer_.shared_loader(), machine_, batch_bytes_max()}; }
  std::size_t batch_bytes_max() const;
  Instant precise_now() const { return precise_clock_ != nullptr ? precise_clock_() : reactor_.now(); }
  EventContext make_context(const ControllerEvent& event);
  const controller::Refusal* check_runnable(const ControllerEvent& event) const;
  void run_inline(std::unique_ptr<ControllerEvent> event);
  io::Task<void> run_queued();
  void finish(BackgroundOperation& operation);
  void rebuild_state();
  void write(PreparedWrite prepared, std::unique_ptr<ControllerEvent> event);
  void write_quorum_change(QuorumChange change, std::unique_ptr<ControllerEvent> event);
  void append(PreparedBatch batch, std::unique_ptr<ControllerEvent> event);

  io::Reactor& reactor_;
  RaftDriver& driver_;
  RaftLeader& leader_;
  LogReplayer& replayer_;
  Logger log_;
  Instant (*precise_clock_)();
  metrics::Histogram queue_time_;
  metrics::Histogram processing_time_;
  controller::ControllerSettings settings_;

  std::shared_ptr<controller::Controller> machine_;
  bool busy_ = false;
  bool rolled_back_ = false;  // while busy
  std::deque<Queued> queue_;
  std::size_t queued_bytes_ = 0;
  std::vector<io::Promise<io::Done>> idle_waiters_;
  io::TaskGroup task_;  // last, so that the coroutine is destroyed before the members it uses
};

}  // namespace highwater::engine
