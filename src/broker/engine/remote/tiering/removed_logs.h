// The logs of tiered partitions that were reassigned away from one core. Each may have the last copy of records that
// its leader has only in the store, so its folder stays until their objects have been read.
#pragma once

#include <functional>
#include <list>
#include <string>
#include <vector>

#include "broker/engine/remote/tiering/tiered_partition.h"
#include "broker/engine/replication/partition/remote_guard.h"

namespace highwater::engine {

class RemovedLogs {
 public:
  explicit RemovedLogs(TieringShared& shared) : shared_(shared), tasks_(shared.reactor.ready()) {}

  // See RemoteGuard.
  void hold(RemovedLog log, std::function<void()> release) { tasks_.spawn(run(std::move(log), std::move(release))); }
  const std::list<RemovedLog>& kept() const { return kept_; }

 private:
  // The text is empty if the records have other copies, and otherwise says which do not. A failure decides nothing.
  using Verdict = io::Task<Result<std::string>>;

  io::Task<void> run(RemovedLog log, std::function<void()> release);
  Verdict find_last_copy(const RemovedLog& log);
  Verdict check_range(const RemovedLog& log, Offset from, Offset end);

  TieringShared& shared_;
  std::list<RemovedLog> kept_;  // those that have been reported
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
