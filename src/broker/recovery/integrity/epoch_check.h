// Checks a leader's epoch cache against its batches before a follower is told to truncate. Neither has a checksum over
// the epochs, and a `leader-epoch-checkpoint` may be an older copy. If they disagree, the follower's epoch decides.
#pragma once

#include <optional>

#include "broker/engine/replication/partition/partition.h"

namespace highwater::engine {

struct CheckedDivergence {
  bool has_corrected_epochs = false;    // the follower confirms the batches: the fetch must be evaluated again
  std::optional<DivergingEpoch> later;  // an answer from the batches that truncates less
};

// `answer` is what the epoch cache says about `fetch`. The caller keeps the log open.
io::Task<CheckedDivergence> check_divergence(Partition& leader, ReadPart fetch, DivergingEpoch answer);

}  // namespace highwater::engine
