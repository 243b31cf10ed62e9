// Turns consecutive bytes of a segment file into checked, whole batches. Does no I/O.
//
// No checksum covers a base offset, and a formerly compacted log has gaps. So a batch behind a gap counts only when its
// successor or the end of the segment has confirmed its offsets.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/engine/log/storage/commit/tail.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/slice.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

// Whole batches in offset order.
struct BatchRun {
  struct Batch {
    Offset last_offset = 0;
    std::size_t end = 0;  // bytes up to and including it
  };
  std::vector<Batch> batches;
  std::vector<Slice> slices;  // no batch spans two; the last may hold more than `batches` lists
  bool has_transactions = false;

  std::size_t bytes() const { return batches.empty() ? 0 : batches.back().end; }
  // The batches that the limits allow.
  LogRead cut(const ReadLimits& limits) const;
};

class BatchCollector {
 public:
  enum class Start : std::uint8_t {
    first_byte,
    index_entry,  // which claims that a batch below `from` begins here
    next_batch,   // an earlier run ended here, at `from`
  };
  struct Rules {
    Offset base = 0;  // the segment has offsets in [base, limit)
    Offset limit = 0;
    Epoch epoch_max = INT32_MAX;
    std::size_t batch_bytes_max = 0;
    Offset from = 0;  // batches that end below it are skipped
    Start start = Start::first_byte;
    std::uint64_t position = 0;  // of the first byte that is fed
  };
  struct Damage {
    std::uint64_t position = 0;
    std::string_view cause;
    bool blames_index = false;  // there is no suitable batch at the index entry
  };

  explicit BatchCollector(const Rules& rules);

  void feed(Slice bytes);
  // Call after the segment's last byte.
  void finish();

  bool has_batches() const { return confirmed_ != 0; }
  // Nothing behind damage is collected.
  const std::optional<Damage>& damage() const { return damage_; }
  // The bytes that would complete the next batch, as far as is known.
  std::size_t missing_bytes() const { return partial_size_ - partial_bytes_; }
  // In the file, of the first collected batch.
  std::uint64_t first_position() const { return first_position_; }
  BatchRun take();

 private:
  void scan(const Slice& bytes);
  Slice complete_partial(Slice bytes);
  void check_partial_header();
  bool accept(const records::RawBatch& batch);
  void fail(std::string_view cause);

  Rules rules_;
  BatchRun run_;
  std::size_t confirmed_ = 0;  // all of run_.batches, or all but the last
  std::uint64_t position_;     // of the next batch
  std::uint64_t first_position_ = 0;
  Offset next_offset_;             // one past the previous batch
  bool is_previous_sound_ = true;  // a skipped batch may be damaged
  std::vector<Slice> partial_;     // the beginning of the next batch
  std::size_t partial_bytes_ = 0;  // in partial_
  std::size_t partial_size_ = 0;   // of that batch; of its length prefix until that is whole
  std::optional<Damage> damage_;
};

}  // namespace highwater::engine
