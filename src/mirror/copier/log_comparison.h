// Reads a partition on the source and on the target, as an ordinary consumer, to check the copy. Each call makes one
// attempt with the leaders that the clusters know. The clusters outlive the tasks.
#pragma once

#include <optional>
#include <string>

#include "client/internal/fetch.h"
#include "common/foundation/base/result.h"
#include "mirror/machine/log_comparer.h"

namespace highwater::mirror {

struct LogPair {
  client::Cluster* source = nullptr;
  client::Cluster* target = nullptr;
  client::GroupPartition partition;
};

// Where the source's leader has the end of that epoch; nothing if it cannot tell.
io::Task<Result<std::optional<Offset>>> find_epoch_end(LogPair logs, Epoch epoch);

// Whether the copy has a record in [from, to).
io::Task<Result<bool>> copy_has_records(LogPair logs, Offset from, Offset to);

// Whether compaction has removed records of the source in [from, to). It looks up the leader first.
io::Task<Result<bool>> has_removed_records(client::Cluster& source, client::GroupPartition partition, Offset from,
                                           Offset to);

// Of a range that both sides have.
io::Task<Result<Comparison>> compare_logs(LogPair logs, ComparedRange range);

// The first record in [from, to) of the copy whose key the source has deleted, and whose tombstone the copy lacks.
io::Task<Result<std::optional<Offset>>> find_missed_tombstone(LogPair logs, Offset from, Offset to);

}  // namespace highwater::mirror
