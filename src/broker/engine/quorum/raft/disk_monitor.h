// Decides whether the metadata disk is usable. It is not while a write has been pending for too long, and for some
// seconds after a write found no space or a read failed. A single voter has no successor and is left alone.
// Used on core 0.
#pragma once

#include <optional>
#include <string>

#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "broker/engine/quorum/raft/raft_driver.h"
#include "broker/engine/quorum/raft/raft_follower.h"

namespace highwater::engine {

class MetadataDiskMonitor {
 public:
  struct Deps {
    io::Reactor& reactor;
    const RaftOptions& options;
    MetadataLog& metadata_log;
    RaftDriver& driver;
    RaftFollower& follower;
    Logger log;
  };
  // Runs until it is destroyed. The driver must be initialized.
  explicit MetadataDiskMonitor(Deps deps);

 private:
  io::Task<void> run();
  io::Task<std::optional<std::string>> find_fault();
  Duration stall_limit() const;
  void report(const std::optional<std::string>& fault);

  Deps deps_;
  std::optional<Instant> oldest_write_;  // at the last check
  Duration stalled_for_;                 // counted in checks, so that a pause of this process does not count
  // Last, so that the coroutines are destroyed before the members they use.
  io::TaskGroup in_memory_task_;
  io::TaskGroup task_;
};

}  // namespace highwater::engine
