// Compares the transaction indexes of a partition's segments with their batches, which pass by in pieces of any size.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/engine/log/storage/txn_index.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/base/result.h"

namespace highwater::tools::tiered {

class AbortChecker {
 public:
  // Transactions stay open if the segment continues the one before it, and that was finished.
  Result<void> begin(const tiering::RemoteSegment& segment, ByteView index);
  // The bytes have passed an engine::SegmentChecker.
  Result<void> add(ByteView bytes);
  void finish() { next_ = end_; }

 private:
  std::uint64_t wanted_bytes() const;
  Result<void> check_batch();

  std::map<Offset, engine::AbortedTxn> aborts_;  // of this segment, by the offset of their marker
  std::map<ProducerId, Offset> open_;            // the first record that was seen
  std::vector<std::uint8_t> batch_;              // its header; all of a marker
  std::uint64_t skipped_bytes_ = 0;              // that remain of the last batch
  log::EpochEntry end_ = {};
  log::EpochEntry next_ = {no_epoch, no_offset};
};

}  // namespace highwater::tools::tiered
