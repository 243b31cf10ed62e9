// Reads an internal partition from its start to where it ended when its leader began, and replays it into a machine, a
// slice at a time (rule L1). Kafka: CoordinatorLoaderImpl.
#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/engine/routing/cores.h"
#include "broker/machines/coordination/machine.h"
#include "common/foundation/base/result.h"
#include "common/io/task.h"

namespace highwater::engine {

struct LoadReport {
  std::uint64_t records = 0;
  std::uint64_t bytes = 0;
};

struct LoadRange {
  TopicPartition partition;
  Offset from = 0;
  Offset to = 0;                       // every record below is replayed; waits until they are committed
  std::size_t buffer_bytes = 5 << 20;  // offsets.load.buffer.size
};

// All arguments must outlive the task. Fails with the error of a read, with CORRUPT_MESSAGE, or for lack of memory with
// COORDINATOR_LOAD_IN_PROGRESS.
io::Task<Result<LoadReport, api::ErrorCode>> load_state(Cores& cores, CoreIndex self, ReplicaManager& host,
                                                        LoadRange range, coordination::Machine& machine);

}  // namespace highwater::engine
