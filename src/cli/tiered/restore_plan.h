// Chooses the segments that a restored partition consists of, and makes those that the restore adds. Does no I/O.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/machines/log/epochs.h"
#include "broker/machines/log/producers.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/result.h"

namespace highwater::tools::tiered {

// The segment whose leader epochs are the restored history: an unclean election has removed from the log whatever
// disagrees with a later epoch. `segments` is not empty.
const tiering::RemoteSegment& newest_segment(std::span<const tiering::RemoteSegment> segments);

struct LogPlan {
  // Offsets [begin, end) are in no segment. They follow segments[after], which ends at `begin` with all its records.
  struct Gap {
    Offset begin = 0;
    Offset end = 0;
    std::size_t after = 0;

    bool operator==(const Gap&) const = default;
  };

  Offset start = 0;
  Offset end = 0;
  Offset known_start = 0;                        // the original's log started there or later
  log::EpochCache epochs;                        // of [start, end)
  std::vector<tiering::RemoteSegment> segments;  // each adds offsets; the last ends at `end` with all its records
  std::vector<Gap> gaps;
  std::size_t deleted = 0;   // segments below known_start
  std::size_t diverged = 0;  // segments with records that are not in the log
};

// `epochs` were uploaded with newest_segment(). Fails if they contradict it.
Result<LogPlan> plan_log(std::span<const tiering::RemoteSegment> segments, log::EpochCache epochs, Offset saved_start);

using OpenTransactions = std::map<ProducerId, log::ProducerEntry>;

// A segment of transaction markers for offsets that no uploaded one has: a gap, or the end of the log.
struct Filler {
  Offset begin = 0;
  Offset end = 0;
  std::int64_t timestamp_ms = 0;
  OpenTransactions aborted;     // at most end - begin
  OpenTransactions continuing;  // they end in a later segment
};
struct FillerObjects {
  tiering::RemoteSegment segment;
  engine::SegmentUpload upload;
};
// `epochs` reach to filler.end. The same arguments give the same id.
FillerObjects make_filler(const tiering::NamedPartition& partition, const Filler& filler, log::EpochCache epochs);

}  // namespace highwater::tools::tiered
