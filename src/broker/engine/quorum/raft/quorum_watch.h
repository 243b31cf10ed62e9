// Probes the controllers that the configuration lists. A starting node finds voters whose addresses have changed, or
// says why it has no leader. A leader says if one of them is in another quorum. Used on core 0.
#pragma once

#include <functional>
#include <vector>

#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/machines/raft/quorum_diagnosis.h"

namespace highwater::engine {

class QuorumWatch {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& options;
    const QuorumStatus& status;
    const ControllerLink& link;
    RaftDriver& driver;  // initialized
    Logger log;
    std::function<void(const raft::QuorumFinding&)> on_finding;  // called for each change; may be empty
  };
  // Runs until it is destroyed.
  explicit QuorumWatch(Deps deps);

 private:
  using Addresses = std::vector<io::Address>;
  using States = std::vector<raft::ControllerState>;

  io::Task<void> run();
  io::Task<raft::QuorumFinding> look_for_rivals();
  io::Task<raft::QuorumFinding> look_for_voters();
  io::Task<States> probe(Addresses addresses);
  io::Task<void> probe_into(io::Address address, raft::ControllerState& state);
  void publish(raft::QuorumFinding finding);

  Deps deps_;
  Addresses listed_;
  link::Peers peers_;
  raft::QuorumDiagnosis diagnosis_;
  raft::QuorumFinding finding_;
  Epoch led_epoch_ = no_epoch;
  Addresses unconfirmed_;  // the listed ones that have not named this node as the leader of `led_epoch_`
  io::TaskGroup task_;     // last, so that the coroutine is destroyed before the members it uses
};

}  // namespace highwater::engine
