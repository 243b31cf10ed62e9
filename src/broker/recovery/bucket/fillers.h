// Makes the remote segments of a recovery plan into a log that consumers can pass: the offsets that no segment has get
// segments of transaction markers (docs/dev/formats/tiered-recovery.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "broker/engine/remote/storage/remote_storage.h"
#include "broker/machines/log/epochs.h"
#include "broker/machines/log/producers.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/result.h"

namespace highwater::engine {

// The offsets [begin, end) of the history come from this segment.
struct ChainLink {
  tiering::RemoteSegment segment;
  Offset begin = 0;
  Offset end = 0;
};

struct SegmentChain {
  // Offsets [begin, end) are in no segment. They follow segments[after], which ends at `begin` with all its records.
  struct Gap {
    Offset begin = 0;
    Offset end = 0;
    std::size_t after = 0;

    bool operator==(const Gap&) const = default;
  };
  Offset start = 0;
  Offset end = 0;
  std::vector<tiering::RemoteSegment> segments = {};
  std::vector<Gap> gaps = {};
};

// `links` rise, and the last is used to its end. A segment before a gap is left out unless it is too: only the producer
// snapshot at a segment's own end tells which transactions are open there.
SegmentChain chain_segments(std::vector<ChainLink> links);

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
  SegmentUpload upload;
};
// `epochs` reach to filler.end. The same arguments give the same id.
FillerObjects make_filler(const tiering::NamedPartition& partition, const Filler& filler, log::EpochCache epochs);

// What the producer snapshots that were read have shown.
struct SeenProducers {
  ProducerId next_id = 0;  // 0 if they had no producer
  bool has_transactions = false;
};

// Reads the indexes of one partition's segments. Its arguments outlive it, and those of a call outlive the task.
class FillerPlanner {
 public:
  FillerPlanner(RemoteStorage& storage, const tiering::NamedPartition& partition, SeenProducers& seen)
      : storage_(storage), partition_(partition), seen_(seen) {}

  io::Task<Result<Filler>> fill_gap(const SegmentChain& chain, SegmentChain::Gap gap);
  // Behind `last`, with at least one offset. A transaction that is open there was decided, but its marker was not
  // uploaded. It may have been aborted.
  io::Task<Result<Filler>> fill_end(const tiering::RemoteSegment& last);

 private:
  io::Task<Result<OpenTransactions>> read_open_transactions(const tiering::RemoteSegment& segment);

  RemoteStorage& storage_;
  const tiering::NamedPartition& partition_;
  SeenProducers& seen_;
};

}  // namespace highwater::engine
