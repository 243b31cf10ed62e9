// Decides whether a table sink must stop, because its copy has a gap that the user has not accepted. The gap may be the
// sink's own, or one that a source of this cluster has for a topic of the sink. See docs/connect/connectors-jdbc.md.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>

#include "connect/runtime/tasks/sink_gaps.h"
#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

// Whether it is a table sink without highwater.copy=false.
bool stops_at_gaps(const ConnectorConfig& sink);

// The sentences for the task's status; empty if it may write. `topics` are those that the task reads. It may block.
TaskResult<std::string> reason_to_stop(const TaskEnvironment& environment, const ConnectorConfig& sink,
                                       std::span<const SinkGaps::Gap> own, const std::set<std::string>& topics);

}  // namespace highwater::connect
