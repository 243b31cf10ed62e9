// Switches between following and leading. One task does both, so that a fetch never modifies the log or the loader
// while this node takes over as leader. Used on core 0.
#pragma once

#include "broker/engine/quorum/raft/quorum_status.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/raft_follower.h"
#include "broker/engine/quorum/raft/raft_leader.h"

namespace highwater::engine {

class ReplicationLoop {
 public:
  ReplicationLoop(io::Reactor& reactor, QuorumStatus& status, RaftDriver& driver, RaftLeader& leader,
                  RaftFollower& follower)
      : reactor_(reactor),
        status_(status),
        driver_(driver),
        leader_(leader),
        follower_(follower),
        task_(reactor.ready()) {}

  // Runs until the quorum stops or fails. The future completes at the end of the initial catch-up.
  io::Future<Result<void>> start();
  io::Future<io::Done> drained() { return task_.drained(); }
  // The disk is full, and the records from `end` on were dropped.
  void on_rolled_back(Offset end);

 private:
  io::Task<void> run();

  io::Reactor& reactor_;
  QuorumStatus& status_;
  RaftDriver& driver_;
  RaftLeader& leader_;
  RaftFollower& follower_;
  io::TaskGroup task_;
};

}  // namespace highwater::engine
