// Writes the header of a batch whose records are there already. For those who build batches.
#pragma once

#include <cstdint>

#include "common/foundation/base/bytes.h"
#include "common/protocol/records/batch_builder.h"

namespace highwater::records {

struct BatchTotals {
  std::int32_t last_offset_delta;
  std::int32_t record_count;
  std::int64_t base_timestamp;
  std::int64_t max_timestamp;
};

// `batch` is the whole batch, its first bytes free for the header; the CRC is computed last.
void write_batch_header(MutableBytes batch, const BatchOptions& options, const BatchTotals& totals);

}  // namespace highwater::records
