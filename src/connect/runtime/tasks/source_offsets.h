// Where a source connector's offsets are, and the transactional ids of its tasks (KIP-618).
#pragma once

#include <memory>
#include <string>

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

// The worker's store, or a started one on the connector's own topic.
Result<std::shared_ptr<OffsetStore>> open_offset_store(const TaskEnvironment& environment,
                                                       const ConnectorConfig& config);

std::string transactional_id(const WorkerConfig& worker, const JobId& task);
// Ends the producers and open transactions of the first `count` tasks.
Result<void> fence_tasks(const TaskEnvironment& environment, const ConnectorConfig& config, int count);

}  // namespace highwater::connect
