// Which remote segment an Apache Kafka broker would choose for an offset. It keeps one segment for each leader epoch
// and start offset, so among overlapping segments its choice depends on the order of their records.
// Kafka: RemoteLogLeaderEpochState.
#pragma once

#include <map>
#include <vector>

#include "broker/machines/recovery/readability.h"
#include "broker/machines/tiering/segment_index.h"

namespace highwater::tools::tiered {

using OffsetRange = recovery::LogPiece;

// The parts of [from, to) that lie in none of the ranges.
std::vector<OffsetRange> find_gaps(std::vector<OffsetRange> held, Offset from, Offset to);

class ApacheLookup {
 public:
  // For each update of a segment's state, in the order of the records.
  void apply(const tiering::RemoteSegment& segment);
  // The offsets from `start` on that a sound segment holds, and for which Apache Kafka would choose no sound one.
  std::vector<OffsetRange> misses(const tiering::SegmentIndex& index, Offset start) const;

 private:
  struct Entry {
    Uuid id;
    Offset end = 0;  // of the epoch in that segment
  };
  struct OfEpoch {
    std::map<Offset, Entry> by_start;
    Offset highest_end = 0;
  };

  std::map<Epoch, OfEpoch> epochs_;
};

}  // namespace highwater::tools::tiered
