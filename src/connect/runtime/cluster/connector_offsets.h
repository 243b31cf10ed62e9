// Reads, alters and resets the offsets of a connector (KIP-875). A sink's are those of its consumer group, as
// {"kafka_topic", "kafka_partition"} and {"kafka_offset"}.
#pragma once

#include <optional>
#include <vector>

#include "connect/runtime/cluster/config_writer.h"

namespace highwater::connect {

ApiResult<std::vector<SourceOffset>> read_offsets(const TaskEnvironment& environment, const ConnectorState& state);
// The connector must be stopped. A null offset is removed; without `changes`, all are.
ApiResult<> change_offsets(const TaskEnvironment& environment, const ConnectorState& state,
                           std::optional<std::vector<SourceOffset>> changes);

}  // namespace highwater::connect
