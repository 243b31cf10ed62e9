// The definition of a valid stored batch, in any format. Each check includes the one before it.
#pragma once

#include <cstdint>

#include "common/protocol/records/batch_scan.h"

namespace highwater::records {

enum class BatchFault : std::uint8_t {
  none,
  incomplete,
  malformed,
  checksum,
  no_header,
  runs_backwards,
  overlaps,
  too_far,
  too_high,
  unreadable,
};

BatchFault check_checksum(const RawBatch& batch);
BatchFault check_content(const RawBatch& batch);
// Its offsets must lie within [first, limit).
BatchFault check_batch(const RawBatch& batch, Offset first, Offset limit);

inline bool has_valid_checksum(const RawBatch& batch) { return check_checksum(batch) == BatchFault::none; }
inline bool is_intact(const RawBatch& batch) { return check_content(batch) == BatchFault::none; }
inline bool is_sound_within(const RawBatch& batch, Offset first, Offset limit) {
  return check_batch(batch, first, limit) == BatchFault::none;
}

}  // namespace highwater::records
