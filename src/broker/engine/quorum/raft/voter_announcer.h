// Keeps a follower's own entry in the voter set current (KIP-853): reports its endpoints to each new leader and, with
// auto-join, removes its former directory and adds itself. Used on core 0.
#pragma once

#include <optional>

#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/raft_options.h"

namespace highwater::engine {

class VoterAnnouncer {
 public:
  VoterAnnouncer(io::Reactor& reactor, const RaftOptions& options, RaftDriver& driver, Logger log);

  // Call after each successful fetch. Sends at most one request per fetch timeout, as Kafka does.
  void announce_if_due();
  // Cancels the request in flight.
  void stop() { task_.reset(); }

 private:
  io::Task<void> announce(raft::Raft::VoteWish wish);

  io::Reactor& reactor_;
  const RaftOptions& options_;
  RaftDriver& driver_;
  Logger log_;
  Instant next_attempt_;
  int consecutive_errors_ = 0;
  std::optional<io::TaskGroup> task_;  // last, so that it is destroyed first; empty after stop()
};

}  // namespace highwater::engine
