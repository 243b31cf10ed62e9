// Handles AddRaftVoter, RemoveRaftVoter and UpdateRaftVoter on the leader, one change at a time (KIP-853). The rules
// are in machines/raft. The records go through the event queue, because a long event has reserved the next offsets.
// Used on core 0. Kafka: AddVoterHandler, RemoveVoterHandler, UpdateVoterHandler.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "broker/engine/quorum/controller/event_queue.h"
#include "broker/engine/quorum/raft/notifier.h"
#include "broker/engine/routing/cores.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::engine {

class VoterChanges {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& options;
    const QuorumStatus& status;
    RaftDriver& driver;
    const RaftLeader& leader;
    ControllerEventQueue& events;
  };
  explicit VoterChanges(const Deps& deps);

  // Calls `done(response)`.
  template <class Request, class Done>
  void submit(std::shared_ptr<const Request> request, Done done) {
    tasks_.spawn(respond(std::move(request), std::move(done)));
  }
  // Wakes the waiting requests after QuorumStatus::begin_stop(). drained() waits for their responses.
  void stop() { progressed_.notify(); }
  io::Future<io::Done> drained() { return tasks_.drained(); }

 private:
  struct Change;
  struct Progress;
  class Event;
  enum class Until : std::uint8_t { written, committed };

  template <class Request, class Done>
  io::Task<void> respond(std::shared_ptr<const Request> request, Done done) {
    auto response = co_await handle(std::move(request));
    done(std::move(response));
  }
  io::Task<messages::AddRaftVoterResponse> handle(std::shared_ptr<const messages::AddRaftVoterRequest> request);
  io::Task<messages::RemoveRaftVoterResponse> handle(std::shared_ptr<const messages::RemoveRaftVoterRequest> request);
  io::Task<messages::UpdateRaftVoterResponse> handle(std::shared_ptr<const messages::UpdateRaftVoterRequest> request);
  std::optional<raft::VoterRefusal> check_request(const std::optional<wire::Text>& cluster) const;
  io::Task<std::optional<raft::VoterRefusal>> write(Change change, Until until);
  io::Task<std::optional<raft::VoterRefusal>> probe_voter(raft::Voter& added);
  io::Task<std::optional<raft::VoterRefusal>> add_voter(raft::Voter added, Until until);

  io::Reactor& reactor_;
  const RaftOptions& options_;
  const QuorumStatus& status_;
  RaftDriver& driver_;
  const RaftLeader& leader_;
  ControllerEventQueue& events_;
  Instant busy_until_;  // the deadline of the change in progress
  Notifier progressed_;
  io::TaskGroup tasks_;  // last, so that the coroutines are destroyed before the members they use
};

}  // namespace highwater::engine
