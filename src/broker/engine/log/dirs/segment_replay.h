// Writes the journal's entries of one log into its segment. It fills in what a power cut has taken, and never replaces
// other batches.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/engine/log/journal/journal_scan.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/io/file.h"
#include "common/io/task.h"

namespace highwater::engine {

struct ReplayedSegment {
  std::uint64_t bytes = 0;
  // The log was durable up to here, and what is left of that is synced now.
  std::optional<Offset> recovery_point;
  // Batches below the recovery point are missing, so recovery refuses the log.
  std::optional<std::string> hole;
  // The segment contradicts the journal or cannot be read. Recovery may not notice.
  std::optional<std::string> conflict;
};

// `entries` are those of one log in a JournalScan. The error of a failed write or sync names the file.
io::Task<Result<ReplayedSegment>> replay_segment(io::FileSystem& files, std::string folder,
                                                 std::vector<LiveEntry> entries);

}  // namespace highwater::engine
