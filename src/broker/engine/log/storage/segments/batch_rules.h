// Decides whether a stored batch is sound. Pure. The CRC leaves out four fields, which are checked by other means:
//
//   length, magic   a wrong one breaks the framing or the CRC
//   base offset     must lie within the segment and after the previous batch
//   leader epoch    must agree with the log's epoch cache
//
// A base offset that moves within a gap of a compacted log cannot be detected on one replica.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/epochs.h"
#include "common/protocol/records/batch_check.h"

namespace highwater::engine {

// Each includes the one before it.
enum class Depth : std::uint8_t {
  framing,  // its header can be read
  offsets,  // the checksum, and offsets that rise from the base to the limit
  log,      // the recovery point and the leader epochs
};

// The first offset that the index of a segment cannot hold.
Offset index_limit(Offset base);

// Where a segment may lack offsets.
enum class Gaps : std::uint8_t { anywhere, not_at_end, none };

struct BatchRules {
  Offset base = 0;  // of the segment
  Offset limit = INT64_MAX;
  log::EpochCache epochs = {};  // empty: not checked
  Epoch epoch_max = INT32_MAX;
  bool is_compacted = false;
  Offset recovery_point = 0;  // only for a log that is not open, whose end is unknown
  Gaps gaps = Gaps::anywhere;
  Offset log_start = 0;  // offsets below it are never missing
  Depth depth = Depth::log;

  bool misses_offsets(Offset next, const log::BatchFacts& batch) const {
    return gaps == Gaps::none && batch.magic == records::current_magic && batch.base_offset > std::max(next, log_start);
  }
};
inline BatchRules framing_only(Offset base = 0) { return {.base = base, .depth = Depth::framing}; }
inline BatchRules offsets_within(Offset base, Offset limit) {
  return {.base = base, .limit = limit, .depth = Depth::offsets};
}

enum class Fault : std::uint8_t {
  framing,
  checksum,
  offset_too_low,
  offset_too_high,
  leader_epoch,
  missing,
  unreadable,
  changed,
  foreign
};
std::string_view text_of(Fault fault);

// `next` is the offset after the previous batch.
std::optional<Fault> fault_of(const records::RawBatch& batch, Offset next, const BatchRules& rules);

// The batches of a read that may be served. One that follows a gap counts only once its successor confirms its offset;
// the caller vouches for the offset of the first.
class SoundPrefix {
 public:
  // The read's batches, in order. False after a fault, which ends the prefix.
  bool add(const records::RawBatch& batch, const BatchRules& rules);

  std::size_t bytes = 0;
  Offset next_offset = no_offset;
  bool has_fault = false;  // behind it
  bool has_transactions = false;

 private:
  std::size_t added_bytes_ = 0;
  Offset added_end_ = no_offset;
};
SoundPrefix sound_prefix(ByteView batches, const BatchRules& rules);

}  // namespace highwater::engine
