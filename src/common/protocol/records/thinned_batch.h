// A batch without some of its records, as compaction leaves it. What stays keeps offset, timestamp and headers, and the
// batch its codec, producer, epoch and last offset: bytes equal those of MemoryRecords.filterTo for codec none.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "common/foundation/compress/compressor.h"
#include "common/protocol/records/batch_view.h"
#include "common/protocol/records/record.h"

namespace highwater::records {

class ThinnedBatch {
 public:
  // `delete_horizon` is when the tombstones of the batch may go, in milliseconds; no_timestamp: none has to be noted.
  // The original's codec must be known. Its bytes and the shelf, if one is given, outlive this.
  ThinnedBatch(BatchView original, std::int64_t delete_horizon, compress::ContextShelf* shelf = nullptr);

  // A record of the original, in its order.
  void keep(const Record& record);
  // At least one record was kept; this is used up.
  std::vector<std::uint8_t> finish();

 private:
  void put(ByteView bytes);

  BatchView original_;
  std::int64_t delete_horizon_;
  std::vector<std::uint8_t> out_;  // header, then records as they leave the compressor
  std::vector<std::uint8_t> scratch_;
  std::unique_ptr<compress::Compressor> compressor_;
  std::int32_t count_ = 0;
  std::int64_t base_timestamp_ = no_timestamp;
  std::int64_t max_timestamp_ = no_timestamp;
};

// Without any record: what is left of the last batch of a producer, and of the last one that was compacted.
std::vector<std::uint8_t> emptied_batch(BatchView original);

}  // namespace highwater::records
