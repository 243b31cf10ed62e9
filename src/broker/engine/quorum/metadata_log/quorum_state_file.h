// The `quorum-state` file: a voter's epoch, leader and vote as one line of JSON. Version 1 is for kraft.version 1 and
// version 0 for static quorums. Kafka: FileQuorumStateStore, QuorumStateData.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/raft/raft.h"
#include "common/foundation/base/result.h"

namespace highwater::engine {

std::string print_quorum_state(const raft::ElectionState& state, std::int16_t kraft_version,
                               const std::vector<NodeId>& voters);
// The failure says what is wrong, without naming the file.
Result<raft::ElectionState> parse_quorum_state(std::string_view text);

}  // namespace highwater::engine
