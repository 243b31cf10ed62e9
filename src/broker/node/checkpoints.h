// Writes down, from time to time and at the end, how far the logs of all cores are: high watermarks every 5 seconds,
// recovery points and start offsets every minute, and only when something moved. In between, only the logs
// whose high watermark may have changed are looked at. What a start after a crash has to read
// again is bounded in bytes too: after so many the recovery points are written at once. Lives on core 0.
// The directories share the collection of the positions, but none waits for the writes of another.
// Kafka: ReplicaManager.checkpointHighWatermarks, LogManager.checkpointLogRecoveryOffsets.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "broker/engine/log/dirs/log_dirs.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "common/foundation/base/log.h"
#include "common/io/task.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::node {

class Checkpoints {
 public:
  struct Deps {
    engine::Cores& cores;
    std::vector<engine::ReplicaManager*> hosts;  // by core
    engine::LogDirs& directories;
    const configs::LogSettings& settings;
    std::uint64_t recovery_bytes;  // highwater.recovery.bytes
    Logger log;
  };
  explicit Checkpoints(Deps deps);

  // Neither returns; destroy their frames to end them.
  io::Task<void> run();
  io::Task<void> follow_writes(engine::CoreIndex core);
  io::Task<Result<void>> write_all();
  const std::vector<engine::ReplicaManager*>& hosts() const { return deps_.hosts; }

 private:
  using Positions = std::vector<engine::LogPosition>;
  using Lock = engine::OffsetCheckpoints::Lock;
  // The files to write.
  struct Due {
    bool high_watermarks = false;
    bool recovery_points = false;
    bool log_starts = false;  // and the cleaner's checkpoint
  };
  struct Collected {
    Positions logs;
    bool has_all = true;  // otherwise those whose high watermark may have changed
  };
  struct Directory {
    std::optional<Due> late;  // while write_late() waits for the lock
    bool is_failing = false;  // one line per trouble, not one per round
  };

  io::Task<Positions> positions();
  io::Task<Collected> collect(Due due);
  io::Task<void> start_round(Due due, io::TaskGroup& writers);
  io::Task<void> write_locked(std::size_t number, Lock lock, std::shared_ptr<const Collected> collected, Due due);
  io::Task<void> write_late(std::size_t number);
  io::Task<Result<void>> write_with_all_positions(std::size_t number, Due due);
  io::Task<Result<void>> write(std::size_t number, const Collected& collected, Due due);
  void note(std::size_t number, const Result<void>& written);

  Deps deps_;
  std::vector<Directory> directories_;
};

}  // namespace highwater::node
