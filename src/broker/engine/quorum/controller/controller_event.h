// A unit of work for the active controller: a request or a periodic task. Kafka: QuorumController.ControllerWriteEvent.
#pragma once

#include <cstddef>
#include <string_view>

#include "broker/engine/quorum/controller/proposal.h"
#include "broker/engine/quorum/raft/describe_quorum.h"
#include "broker/engine/quorum/raft/raft_leader.h"
#include "broker/machines/controller/controller.h"
#include "broker/machines/controller/refusals.h"
#include "common/foundation/base/random.h"

namespace highwater::engine {

// Captured on core 0 just before an event is decided.
struct EventContext {
  controller::Moment moment;
  Random random;
  QuorumLeader leader;  // long events must not use it, since they run on another thread
  bool can_raise_kraft_version = true;
  WallTime wall_now = {};
  WallTime expiry_now = {};                      // decides what is removed; ignores a recent jump of the clock
  std::vector<NodeId> retired_controllers = {};  // registered, but no voters and silent; only for events that need them
  std::vector<NodeId> voters = {};
  std::string_view principal = {};  // of a client's request; set by its event
};

// decide() and reject() set the response, and reject() may replace that of decide(). respond() is called last, exactly
// once, on core 0.
class ControllerEvent : public CommitWaiter {
 public:
  // An event that has not started by then is rejected.
  virtual Instant deadline() const { return Instant::never(); }
  // The size of the request that the event keeps in memory.
  virtual std::size_t bytes() const { return 0; }
  // Whether decide() or reject() may take too long for the event loop (rule L1).
  virtual bool is_long(const controller::Controller&) const { return false; }
  virtual bool needs_retired_controllers() const { return false; }
  virtual Proposal decide(controller::Controller& controller, EventContext& context) = 0;
  virtual void reject(const controller::Refusal& why) = 0;
  virtual void respond() = 0;

  void on_committed() final { respond(); }
  void on_abandoned() final {
    reject({api::ErrorCode::not_controller, std::nullopt});
    respond();
  }
};

}  // namespace highwater::engine
