// No checksum covers a batch's base offset. One that was damaged upwards moves the end of a recovered log, and the
// sound batches behind it would be cut as a torn write.
#pragma once

#include "broker/machines/log/batch_facts.h"

namespace highwater::log {

struct FlushedLog {
  Offset recovery_point = 0;
  bool is_compacted = false;
};

// Whether `batch`, which follows offset `end`, reaches the recovery point only by skipping offsets. A compacted log may
// skip any offsets, so there the batch must also be one that would end exactly at the recovery point.
inline bool jumps_over(FlushedLog flushed, const BatchFacts& batch, Offset end) {
  const auto [recovery_point, is_compacted] = flushed;
  if (batch.magic != records::current_magic || batch.base_offset <= end) return false;
  if (end >= recovery_point || batch.last_offset < recovery_point) return false;
  return !is_compacted || batch.last_offset - batch.base_offset == recovery_point - 1 - end;
}

}  // namespace highwater::log
