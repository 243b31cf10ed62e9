// Selects, from what peers return, the batches that replace one damaged range. Pure.
//
// Replicas of a compacted log differ: the peer's batch may have fewer or more records than ours had, or be gone. If the
// range is one identifiable batch, only that one is taken, so that batches which we had compacted away do not return.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "broker/recovery/integrity/segment_scan.h"
#include "common/foundation/base/result.h"

namespace highwater::engine {

class Patch {
 public:
  // Whether a batch may reach beyond the range: true at the end of a log, where nothing follows.
  enum class End : std::uint8_t { fixed, open };
  // Records below `log_start` are not needed. The range is shortened to the batches that fit into `bytes_max`.
  Patch(const DamagedRange& range, Offset log_start, End end, std::uint64_t bytes_max = UINT64_MAX);

  const DamagedRange& range() const { return range_; }
  // Where the next fetch begins.
  Offset next() const { return next_; }
  bool is_complete() const { return next_ >= range_.past; }
  bool is_shortened() const { return is_shortened_; }
  std::uint64_t bytes() const { return bytes_; }
  // Where each leader epoch begins among the batches taken.
  std::span<const log::EpochEntry> epochs() const { return epochs_; }

  // Takes the response to a fetch from next(), and returns its batches that belong in the range. Fails, changing
  // nothing, if the peer cannot supply the next batch.
  Result<std::vector<Slice>> take(const Slice& fetched, Offset high_watermark, const BatchRules& rules);

  // Whether these are the batches that the range had. In a compacted log no others may take their place: a tombstone or
  // a marker that is gone on one side would leave its records on the other.
  bool fills_range(const BatchRules& rules) const;

 private:
  Result<void> check(const records::RawBatch& batch, Offset high_watermark, const BatchRules& rules) const;
  bool has_room(std::uint64_t bytes) const;

  DamagedRange range_;
  End end_;
  std::uint64_t bytes_max_;
  Offset next_;
  Offset taken_end_;  // one past the last batch taken
  std::uint64_t bytes_ = 0;
  bool lacks_records_ = false;
  bool is_shortened_ = false;
  std::vector<log::EpochEntry> epochs_;
};

// Recovery derives the epoch cache from the batches, so a damaged epoch may have entered it. Returns the cache with the
// epochs of the patch, or nothing if it has them already.
std::optional<log::EpochCache> corrected_epochs(const log::EpochCache& known, const Patch& patch);

}  // namespace highwater::engine
