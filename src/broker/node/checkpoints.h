// Writes down, from time to time and at the end, how far the logs of all cores are: high watermarks every 5 seconds,
// recovery points and start offsets every minute, and only when something moved. In between, only the logs
// whose high watermark may have changed are looked at. What a start after a crash has to read
// again is bounded in bytes too: after so many the recovery points are written at once. Lives on core 0.
// Kafka: ReplicaManager.checkpointHighWatermarks, LogManager.checkpointLogRecoveryOffsets.
#pragma once

#include <memory>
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
  io::Task<std::vector<engine::LogPosition>> positions();
  io::Task<Result<void>> write_changed();
  void note(const Result<void>& written);

  Deps deps_;
  bool failing_ = false;  // one line per trouble, not one per round
};

}  // namespace highwater::node
