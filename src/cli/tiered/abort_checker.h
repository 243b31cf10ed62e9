// Compares the transaction indexes of a partition's segments with their batches.
#pragma once

#include <map>

#include "broker/engine/log/storage/transactions/txn_index.h"
#include "broker/machines/tiering/remote_segment.h"
#include "common/foundation/base/bytes.h"
#include "common/foundation/base/result.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::tools::tiered {

class AbortChecker {
 public:
  // Transactions stay open if the segment continues the one before it, and that was finished.
  Result<void> begin(const tiering::RemoteSegment& segment, ByteView index);
  // The batch has passed an engine::SegmentChecker.
  Result<void> add(const records::RawBatch& batch);
  void finish() { next_ = end_; }

 private:
  std::map<Offset, engine::AbortedTxn> aborts_;  // of this segment, by the offset of their marker
  std::map<ProducerId, Offset> open_;            // the first record that was seen
  log::EpochEntry end_ = {};
  log::EpochEntry next_ = {no_epoch, no_offset};
};

}  // namespace highwater::tools::tiered
